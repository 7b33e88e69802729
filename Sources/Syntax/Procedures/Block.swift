// PL/pgSQL as a tree: blocks, and the actions in them. What is SQL in it, is parsed as SQL.

extension Syntax {
  /// A piece of SQL in a block.
  package struct Fragment: Sendable {
    package enum Content: Sendable {
      /// What gives one value.
      case expression(Expression)
      case statement(Statement)
    }
    package var content: Content
    /// As it is written; errors quote it.
    package var text: String
    /// The words in it, folded: names that it does not have are not looked up for it.
    package var words: Set<String>

    package init(content: Content, text: String, words: Set<String>) {
      self.content = content
      self.text = text
      self.words = words
    }
  }

  /// What a value is put into: `a`, `r.field`, `block.a`, `a[1]`, `a[1].field`.
  package struct AssignmentTarget: Sendable {
    package enum Part: Sendable {
      case field(String)
      /// One subscript for each dimension.
      case element([Fragment])
      case slice([(lower: Fragment?, upper: Fragment?)])
    }
    package var path: [String]
    /// What follows the first subscript, that included.
    package var parts: [Part] = []
  }

  /// A body: a block, and what is meant where a variable and a column have one name.
  package struct Body: Sendable {
    package enum Preference: Sendable { case neither, variable, column }
    package var block: Block
    package var preference: Preference
  }

  package final class Block: Sendable {
    package let label: String?
    package let declarations: [Declaration]
    package let actions: [Action]
    package let handlers: [Handler]
    package let line: Int

    init(label: String?, declarations: [Declaration], actions: [Action], handlers: [Handler], line: Int) {
      self.label = label
      self.declarations = declarations
      self.actions = actions
      self.handlers = handlers
      self.line = line
    }
  }

  package struct Declaration: Sendable {
    package enum Kind: Sendable {
      case variable(VariableType, isConstant: Bool, isNotNull: Bool, value: Fragment?)
      /// `name ALIAS FOR other`.
      case alias([String])
      case cursor(parameters: [(name: String, type: VariableType)], query: Fragment, isScrollable: Bool?)
    }
    package var name: String
    package var kind: Kind
    package var line: Int
  }

  package enum VariableType: Sendable {
    case type(TypeName)
    /// `other%TYPE`, `table.column%TYPE`.
    case same([String])
    /// `table%ROWTYPE`.
    case row([String])
  }

  /// `WHEN a OR b THEN …`.
  package struct Handler: Sendable {
    /// Names of conditions, or states of five characters after `SQLSTATE`.
    package var conditions: [Condition]
    package var actions: [Action]
  }

  package enum Condition: Hashable, Sendable {
    case named(String)
    case state(String)
  }

  package struct Action: Sendable {
    package var kind: Kind
    package var line: Int

    package indirect enum Kind: Sendable {
      case block(Block)
      case nothing
      case assign(AssignmentTarget, Fragment)
      case branch([(condition: Fragment, actions: [Action])], otherwise: [Action]?)
      case choose(Fragment?, [(values: [Fragment], actions: [Action])], otherwise: [Action]?)
      case loop(Loop)
      /// EXIT and CONTINUE.
      case leave(isExit: Bool, label: String?, condition: Fragment?)
      case give(Fragment?)
      case giveNext(Fragment?)
      case giveQuery(Source)
      case raise(Raise)
      case check(Fragment, message: Fragment?)
      case sql(Fragment, into: Into?)
      case perform(Fragment)
      case execute(Dynamic, into: Into?)
      case diagnostics(isStacked: Bool, [(target: AssignmentTarget, item: String)])
      case open(cursor: [String], Source?, arguments: [(name: String?, value: Fragment)], isScrollable: Bool?)
      case fetch(cursor: [String], Direction, into: Into?)
      case close(cursor: [String])
      /// COMMIT and ROLLBACK, with AND CHAIN or without.
      case end(commits: Bool, chains: Bool)
    }
  }

  /// `EXECUTE text USING a, b`.
  package struct Dynamic: Sendable {
    package var text: Fragment
    package var arguments: [Fragment]
  }

  /// Where rows come from.
  package enum Source: Sendable {
    case query(Fragment)
    case dynamic(Dynamic)
  }

  package struct Into: Sendable {
    package var targets: [AssignmentTarget]
    package var isStrict: Bool
  }

  package enum Direction: Sendable {
    case next, prior, first, last
    case absolute(Fragment)
    case relative(Fragment)
    case forward(Fragment?)
    case backward(Fragment?)
    case allForward, allBackward
  }

  package struct Loop: Sendable {
    package enum Kind: Sendable {
      case forever
      case whilst(Fragment)
      case numbers(String, from: Fragment, to: Fragment, by: Fragment?, isReversed: Bool)
      case rows([AssignmentTarget], Source)
      case cursor([AssignmentTarget], cursor: [String], arguments: [(name: String?, value: Fragment)])
      case elements([AssignmentTarget], Fragment, slice: Int)
    }
    package var label: String?
    package var kind: Kind
    package var actions: [Action]
  }

  package struct Raise: Sendable {
    package enum Level: String, Sendable { case debug, log, info, notice, warning, exception }
    package var level: Level
    package var condition: Condition?
    package var format: String?
    package var arguments: [Fragment] = []
    /// `message`, `detail`, `hint`, `errcode`, `column`, `constraint`, `datatype`, `table`, `schema`.
    package var options: [(name: String, value: Fragment)] = []
    /// RAISE alone: the error that is being handled, again.
    package var isRepeated: Bool { condition == nil && format == nil && options.isEmpty }
  }
}
