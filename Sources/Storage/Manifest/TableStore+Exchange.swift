internal import Encoding
internal import Platform

extension TableStore {
  /// Puts `tables` in the place of one that is damaged: same level, same age. They hold the same for every snapshot from
  /// `readFloor` on. False, and nothing is changed, where it has left the set meanwhile.
  ///
  /// Does not wait for the compaction that runs. Should that have the table among its inputs, it is given up in the end
  /// (`install`).
  func exchange(_ old: Table, for tables: [TableMetadata], readFloor: Version) throws(StorageError) -> Bool {
    let numbers = tables.map(\.number)
    do throws(DiskError) { try disk.syncDirectory(tablesDirectory) } catch {
      removeFiles(numbers)
      throw .disk(error)
    }
    guard try publish(exchanging: old, for: tables, readFloor: readFloor) else {
      removeFiles(numbers)
      return false
    }
    finishInstalling(without: [old])
    return true
  }
}
