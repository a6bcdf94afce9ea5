// Exports the state of a share group's queues from its coordinator, and imports it.
import type { exportQueueStateApi, Message } from '@streambus/protocol'
import {
  encodeSection,
  type GroupRecord,
  type QueueRecord,
  SCHEDULES_SECTION,
  type SectionId
} from '@streambus/protocol/group-records'
import type { TopicImage } from '../../metadata/image.ts'
import { isReadOnly } from '../../metadata/mirror-table.ts'
import type { CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import { respond, respondIfLeader } from '../runtime/shard.ts'
import type { GroupResult } from './group.ts'
import type { GroupShard } from './group-shard.ts'
import { replaceSection, sectionDigest, sectionIds, sectionRecords } from './queue-sections.ts'

/** A response ends with the section that reaches this size. */
const EXPORT_BYTES_MAX = 1024 * 1024

/** The response says whether the write is the last one. */
type Write = (records: readonly QueueRecord[]) => GroupResult<boolean>
type ExportRequest = Message<typeof exportQueueStateApi.request>
type Exported = Pick<Message<typeof exportQueueStateApi.response>, 'sections' | 'cursor'>

/** Methods resolve once the state is committed, and reject with CoordinatorError. */
export class QueueTransfer {
  readonly #runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly #writeBytesMax: () => number

  constructor(runtime: CoordinatorRuntime<GroupShard, GroupRecord>, writeBytesMax: () => number) {
    this.#runtime = runtime
    this.#writeBytesMax = writeBytesMax
  }

  /** Omits the topics for which `topicOf` returns undefined. */
  export(
    { groupId, cursor, knownDigests }: ExportRequest,
    topicOf: (topicId: string) => TopicImage | undefined
  ): Promise<Exported> {
    return this.#runtime.execute<Exported>(groupId, shard => {
      const known = new Set(knownDigests)
      const ids = sectionIds(shard, groupId).filter(id => cursorOf(id) > cursor && topicOf(id.topicId) !== undefined)
      const sections: Exported['sections'][number][] = []
      let sizeBytes = 0
      for (const id of ids.sort((a, b) => (cursorOf(a) < cursorOf(b) ? -1 : 1))) {
        const digest = sectionDigest(shard, id)
        const bytes = known.has(digest) ? null : encodeSection(sectionRecords(shard, id))
        const hasSchedules = id.partition === SCHEDULES_SECTION && shard.schedules.active(id).length > 0
        const isRunning = hasSchedules && !isReadOnly(topicOf(id.topicId))
        sections.push({ topicId: id.topicId, partition: id.partition, digest, isRunning, bytes })
        sizeBytes += bytes?.length ?? 0
        if (sizeBytes >= EXPORT_BYTES_MAX) return respondIfLeader({ sections, cursor: cursorOf(id) })
      }
      return respondIfLeader({ sections, cursor: null })
    })
  }

  /**
   * Replaces a section, in as many writes as it needs. `step` runs together with each of them, and returns the result
   * of `write` for the records that the section must have, or null to end.
   */
  async replace(id: SectionId, step: (shard: GroupShard, write: Write) => GroupResult<boolean> | null): Promise<void> {
    for (let isDone = false; !isDone;) {
      isDone = await this.#runtime.execute(id.groupId, shard => {
        return step(shard, records => replaceSection(shard, id, records, this.#writeBytesMax())) ?? respond(true)
      })
    }
  }
}

function cursorOf({ topicId, partition }: SectionId): string {
  return `${topicId} ${partition}`
}
