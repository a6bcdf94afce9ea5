// Fills a broker's heap with offset commits that carry large metadata, to provoke memory alerts.
import { deleteGroupsApi, errorByCode, findCoordinatorApi, offsetCommitApi } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { mustRun } from '../../../../tools/drill/run-cli.ts'
import { connect } from '../connect.ts'

const TOPIC = 'hoard'
/** Few offsets with much metadata, because the lag of many would need several full GCs, and scrapes would time out. */
const PARTITIONS = 12
const METADATA = 'x'.repeat(32_000)

export const HOARD_CONFIG = { 'offset.metadata.max.bytes': String(METADATA.length) }

/** Commits offsets for dummy groups, each with 384 kB of metadata that the broker keeps in memory. */
export class Hoard {
  readonly #connection: Connection
  #groups = 0

  private constructor(connection: Connection) {
    this.#connection = connection
  }

  static async open(bootstrap: string): Promise<Hoard> {
    await mustRun(bootstrap, ['topic', 'create', TOPIC, '--partitions', String(PARTITIONS)])
    const connection = await connect(bootstrap)
    // The first FindCoordinator request creates `__consumer_offsets`.
    await connection.send(findCoordinatorApi, { key: 'hoard', keyType: 0 }, { version: 3 })
    return new Hoard(connection)
  }

  /** Makes the broker keep about this many more bytes. */
  async add(bytes: number): Promise<void> {
    for (let left = bytes; left > 0; left -= PARTITIONS * METADATA.length) await this.#addGroup()
  }

  async #addGroup(): Promise<void> {
    const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
      partitionIndex,
      committedOffset: 0,
      committedMetadata: METADATA
    }))
    const response = await this.#connection.send(
      offsetCommitApi,
      { groupId: `hoard-${this.#groups++}`, memberId: '', topics: [{ name: TOPIC, partitions }] },
      { version: 8 }
    )
    const { errorCode = 0 } = response.topics[0]?.partitions[0] ?? {}
    if (errorCode !== 0) throw new Error(`a commit is answered with ${errorByCode(errorCode).name}`)
  }

  async clear(): Promise<void> {
    const groupsNames = Array.from({ length: this.#groups }, (_, index) => `hoard-${index}`)
    await this.#connection.send(deleteGroupsApi, { groupsNames })
    this.#connection.destroy()
  }
}
