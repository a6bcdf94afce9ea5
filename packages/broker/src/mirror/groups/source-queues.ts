// Reads the progress and the schedules of the source's job queues, and keeps the latest complete read of each group.
import { waitAtMost } from '@streambus/base/scheduling'
import { check, fromCoordinators } from '@streambus/client'
import { exportQueueStateApi, type Message } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { errorText, isDenied } from '../link/copy-result.ts'
import { deniedGroups } from './source-groups.ts'

/** Limits the rate of reads: after 10 MB of changed state, the next read begins 5 s after the previous one. */
const BYTES_PER_MS = 2_000
/** A shorter failure, such as a failover of the source, needs no operator. */
const FAILURE_GRACE_MS = 30_000

/** See protocol/src/group-records/queue-sections.ts. `topicId` is the id at the source. */
export interface SourceSection {
  readonly topicId: string
  readonly partition: number
  readonly digest: string
  /** The section has schedules that add jobs at the source. */
  readonly isRunning: boolean
  readonly bytes: Buffer
}

export class SourceQueues {
  /** By group id. */
  readonly latest = new Map<string, readonly SourceSection[]>()
  readonly #context: MirrorContext
  readonly #onChanged: (link: MirrorLink, groupIds: readonly string[]) => Promise<unknown>
  #refresh: Promise<void> | null = null
  #nextReadMs = 0
  #failure: { readonly sinceMs: number; readonly text: string } | null = null

  /** `onChanged` runs before `latest` shows the change. */
  constructor(context: MirrorContext, onChanged: (link: MirrorLink, groupIds: readonly string[]) => Promise<unknown>) {
    this.#context = context
    this.#onChanged = onChanged
  }

  /** Why the reads keep failing; null if they do not. */
  get failure(): string | null {
    const { sinceMs = Infinity, text = null } = this.#failure ?? {}
    return this.#context.clock.monotonicMs() - sinceMs >= FAILURE_GRACE_MS ? text : null
  }

  /** Reads these groups again, and forgets the others. A slower read continues, and serves a later call. */
  async refresh(link: MirrorLink, groupIds: ReadonlySet<string>, waitMs: number): Promise<void> {
    const { clock } = this.#context
    for (const groupId of this.latest.keys()) if (!groupIds.has(groupId)) this.latest.delete(groupId)
    if (clock.monotonicMs() < this.#nextReadMs) return
    this.#refresh ??= this.#update(link, [...groupIds]).finally(() => (this.#refresh = null))
    await waitAtMost(clock, waitMs, this.#refresh)
  }

  /** The groups' sections now. Omits the groups that the source denies, which the import of offsets reports. */
  async read(link: MirrorLink, groupIds: readonly string[]): Promise<Map<string, readonly SourceSection[]>> {
    const source = this.#context.source(link)
    const readAll = (ids: readonly string[]): Promise<(readonly [string, SourceSection[]])[]> =>
      fromCoordinators(source, ids, (connection, { keys }) =>
        Promise.all(keys.map(async groupId => [groupId, await this.#readGroup(connection, groupId)] as const))
      )
    const entries = await readAll(groupIds).catch(async (error: unknown) => {
      if (!isDenied(error)) throw error
      const deniedIds = await deniedGroups(source, groupIds)
      return readAll(groupIds.filter(groupId => !deniedIds.has(groupId)))
    })
    return new Map(entries)
  }

  async #update(link: MirrorLink, groupIds: readonly string[]): Promise<void> {
    const { clock } = this.#context
    const startedMs = clock.monotonicMs()
    try {
      const groups = groupIds.length === 0 ? [] : [...(await this.read(link, groupIds))]
      const changes = groups.flatMap(([groupId, sections]) => {
        const known = new Set(this.latest.get(groupId)?.map(({ digest }) => digest))
        return sections.filter(({ digest }) => !known.has(digest)).map(({ bytes }) => ({ groupId, bytes }))
      })
      await this.#onChanged(link, [...new Set(changes.map(({ groupId }) => groupId))])
      for (const [groupId, sections] of groups) this.latest.set(groupId, sections)
      this.#nextReadMs = startedMs + changes.reduce((sum, { bytes }) => sum + bytes.length, 0) / BYTES_PER_MS
      this.#failure = null
    } catch (error) {
      this.#failure = { sinceMs: this.#failure?.sinceMs ?? startedMs, text: errorText(error) }
    }
  }

  async #readGroup(connection: Connection, groupId: string): Promise<SourceSection[]> {
    const known = new Map(this.latest.get(groupId)?.map(({ digest, bytes }) => [digest, bytes]))
    const sections: SourceSection[] = []
    for (let cursor: string | null = ''; cursor !== null;) {
      const request: Message<typeof exportQueueStateApi.request> = { groupId, cursor, knownDigests: [...known.keys()] }
      const response = await connection.send(exportQueueStateApi, request)
      check(`queues of group ${groupId}`, response)
      for (const { bytes, ...section } of response.sections)
        sections.push({ ...section, bytes: bytes ?? (known.get(section.digest) as Buffer) })
      cursor = response.cursor
    }
    return sections
  }
}
