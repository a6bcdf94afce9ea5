// The workload `registry`: clients register and delete schemas concurrently, through any broker. No id may name two
// schemas, and no broker may deny an acknowledged registration.
import type { Random } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { callRegistry, type RegistryResponse, schemaNamed } from '../registry-client.ts'
import type { Context } from '../safety/context.ts'
import { Tasks } from '../safety/tasks.ts'
import type { Workload } from './workload.ts'

const CLIENTS = 3
const BURST_MS = 300

export class RegistryWorkload implements Workload {
  readonly topicNames = ['_schemas']
  readonly #context: Context
  readonly #random: Random
  readonly #clients = new Tasks()
  /** The subject of each acknowledged id, deleted ones included. */
  readonly #owners = new Map<number, string>()
  /** Acknowledged ids that no client has tried to delete. */
  readonly #liveIds: number[] = []
  #subjectCount = 0
  #isRunning = false
  /** Until this time, clients send without pausing, so that a fault hits appends in flight. */
  #burstEndMs = 0

  constructor(context: Context, random: Random) {
    this.#context = context
    this.#random = random
  }

  async start(): Promise<void> {
    this.#isRunning = true
    for (let left = CLIENTS; left > 0; left--) this.#clients.start('a registry client', () => this.#runClient())
    await this.#context.cluster.until(() => (this.#liveIds.length > 0 ? null : 'no schema is registered'))
  }

  async disturb(): Promise<void> {
    this.#burstEndMs = this.#context.cluster.nowMs + BURST_MS
  }

  calm(): void {
    this.#isRunning = false
  }

  async finish(): Promise<void> {
    const { cluster } = this.#context
    await cluster.until(() => this.#clients.problem())
    for (const id of this.#liveIds)
      await cluster.until(async () => ((await this.#verify(id)) ? null : `schema ${id} cannot be read`))
  }

  async #runClient(): Promise<void> {
    const [{ cluster }, random] = [this.#context, this.#random]
    while (this.#isRunning) {
      await this.#register()
      if (this.#liveIds.length > 0) await this.#verify(random.pick(this.#liveIds.slice(-CLIENTS)))
      const wakeMs = cluster.nowMs + random.between(1, 1_500)
      do await cluster.sleep(20)
      while (cluster.nowMs < wakeMs && cluster.nowMs >= this.#burstEndMs)
    }
  }

  async #register(): Promise<void> {
    const { count } = this.#context
    const subject = `S${++this.#subjectCount}`
    const { status, body } = await this.#call(`POST /subjects/${subject}/versions`, schemaNamed(subject))
    holds(status === 200 || isUnavailable(status), 'REJECTED', () => `${subject} gets status ${status}`)
    const { id } = body
    if (status !== 200 || id === undefined) return count('failed registrations')
    count('registrations')
    holds(!this.#owners.has(id), 'ID_REUSED', () => `${this.#owners.get(id)} and ${subject} both have id ${id}`)
    this.#owners.set(id, subject)
    if (this.#random.chance(0.9)) return void this.#liveIds.push(id)
    await this.#call(`DELETE /subjects/${subject}`)
    if ((await this.#call(`DELETE /subjects/${subject}?permanent=true`)).status === 200) count('deleted schemas')
  }

  /** Checks that a random broker returns the schema of `id`. False if that broker is unavailable. */
  async #verify(id: number): Promise<boolean> {
    const { status, body } = await this.#call(`GET /schemas/ids/${id}`)
    if (isUnavailable(status)) return false
    const subject = this.#owners.get(id) ?? ''
    const problem = (): string => `id ${id} of ${subject} gets ${status} ${JSON.stringify(body)}`
    holds(body.schema === schemaNamed(subject), 'SCHEMA_LOST', problem)
    return true
  }

  async #call(line: string, schema?: string): Promise<RegistryResponse> {
    const { cluster } = this.#context
    const id = this.#random.pick(cluster.ids)
    const response = await callRegistry(cluster, id, line, schema)
    cluster.trace.add(`registry on n${id}: ${line} gets ${response.status} ${response.body.id ?? ''}`)
    return response
  }
}

function isUnavailable(status: number): boolean {
  return status === 0 || status >= 500
}
