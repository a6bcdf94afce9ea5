// The worker's side of the group tests: reads requests from stdin, and prints responses and events.
import readline from 'node:readline'
import type { Committed, JoinOptions } from '../member.ts'

/** A member inside a worker process of ours. */
export interface Member {
  leave(): Promise<void>
  commit(offsets: readonly Committed[], how: 'sync' | 'async'): Promise<void>
  committed(partitions: readonly number[]): Promise<readonly Committed[]>
  seek(partition: number, offset: number): Promise<void>
}

/** Prints a member's events. */
export class Reporter {
  readonly #member: string
  #owned: readonly number[] = []

  constructor(member: string) {
    this.#member = member
  }

  /** Takes the member's full assignment, and reports the revoked and newly assigned partitions. */
  owns(partitions: readonly number[], generation: number | null): void {
    const lost = this.#owned.filter(partition => !partitions.includes(partition))
    const gained = partitions.filter(partition => !this.#owned.includes(partition))
    this.#owned = [...partitions]
    if (lost.length > 0) this.#emit({ event: 'revoked', partitions: lost, generation })
    if (gained.length > 0) this.#emit({ event: 'assigned', partitions: gained, generation })
  }

  records(partition: number, offsets: readonly number[]): void {
    this.#emit({ event: 'records', partition, offsets })
  }

  failed(error: unknown): void {
    this.#emit({ event: 'failed', message: String(error) })
  }

  #emit(event: object): void {
    print({ ...event, member: this.#member, atMs: Date.now() })
  }
}

interface WorkerRequest extends JoinOptions {
  readonly id: number
  readonly operation: 'join' | 'leave' | 'commit' | 'committed' | 'seek'
  readonly member: string
  readonly offsets: readonly Committed[]
  readonly how: 'sync' | 'async'
  readonly partitions: readonly number[]
  readonly partition: number
  readonly offset: number
}

type OpenMember = (options: JoinOptions, reporter: Reporter) => Promise<Member>

/** Handles the requests of worker-host.ts until stdin closes. */
export async function serve(version: string, open: OpenMember): Promise<void> {
  const members = new Map<string, Member>()
  print({ version })
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line) as WorkerRequest
    handle(request, members, open)
      .then(found => print({ id: request.id, answer: found }))
      .catch((error: unknown) => print({ id: request.id, error: String((error as Error).stack ?? error) }))
  }
  process.exit(0)
}

async function handle(request: WorkerRequest, members: Map<string, Member>, open: OpenMember): Promise<unknown> {
  if (request.operation === 'join') {
    members.set(request.member, await open(request, new Reporter(request.member)))
    return null
  }
  const member = members.get(request.member)
  if (member === undefined) throw new Error(`no member ${request.member}`)
  switch (request.operation) {
    case 'leave':
      members.delete(request.member)
      await member.leave()
      return null
    case 'commit':
      await member.commit(request.offsets, request.how)
      return null
    case 'committed':
      return member.committed(request.partitions)
    case 'seek':
      await member.seek(request.partition, request.offset)
      return null
  }
}

function print(value: object): void {
  process.stdout.write(`${JSON.stringify(value)}\n`)
}
