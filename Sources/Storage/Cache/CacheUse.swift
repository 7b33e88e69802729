/// What a cursor has to do with the cache of blocks.
package enum CacheUse: Sendable {
  /// It takes blocks from there, and leaves those that it has read.
  case fill
  /// It takes what is there and leaves nothing but bare blocks (BareBlock.swift): a whole table is read once, and that says
  /// nothing of what is asked for next.
  case borrow
  /// It reads the files' data blocks, so that it finds damage in them.
  case bypass
}
