// The durable vote file: the node's identity, term and vote, and whether it has lost entries.
import { type Disk, readWhole, replaceWhole } from '@streambus/base'
import { withChecksumLine } from '@streambus/storage-log'
import type { NodeId, Position, VoteState } from '../core/entry.ts'

export interface Identity {
  readonly cluster: string
  readonly id: NodeId
}

export interface StoredVote extends Identity, VoteState {
  /** The last position of the log before durable entries were lost, or null if none were lost. */
  readonly recoverTo: Position | null
  /** Whether this node is the only voter, so that no peer can repair it. Stored here because the log may be lost. */
  readonly isAlone: boolean
}

/** The vote file is corrupt, or is missing on a node that needs it. */
export class VoteUnreadable extends Error {
  override readonly name = 'VoteUnreadable'

  constructor(path: string) {
    super(
      `${path} is corrupt: this node has lost its Raft vote, and could vote twice in one term. Remove the node ` +
        'from its cluster, move its directory away and add it again, empty'
    )
  }
}

export class VoteFile {
  readonly #disk: Disk
  readonly #path: string

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  get exists(): boolean {
    return this.#disk.exists(this.#path)
  }

  /** Returns null if the file does not exist. Throws VoteUnreadable, DiskError. */
  read(): StoredVote | null {
    if (!this.exists) return null
    const text = readWhole(this.#disk, this.#path).toString()
    const json = text.slice(0, text.indexOf('\n') + 1)
    if (json === '' || withChecksumLine(json) !== text) throw this.unreadableError()
    return JSON.parse(json) as StoredVote
  }

  /** Like `read`, but returns VoteUnreadable instead of throwing it. */
  tryRead(): StoredVote | VoteUnreadable | null {
    try {
      return this.read()
    } catch (error) {
      if (error instanceof VoteUnreadable) return error
      throw error
    }
  }

  unreadableError(): VoteUnreadable {
    return new VoteUnreadable(this.#path)
  }

  /** Atomically replaces the vote file and fsyncs it. */
  write(vote: StoredVote): void {
    replaceWhole(this.#disk, this.#path, Buffer.from(withChecksumLine(`${JSON.stringify(vote)}\n`)))
  }
}
