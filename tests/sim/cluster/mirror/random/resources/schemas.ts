// Registers schemas in both clusters. Each record of the input partition counts as written with all schemas that the
// primary had acknowledged before, so a cluster that serves the record must resolve their ids.
import { readReplica } from '../../../../../faults/safety/read-replica.ts'
import { holds } from '../../../../kit/violation.ts'
import { callRegistry, type RegistryResponse, schemasLeader } from '../../../registry-client.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { MIRROR } from '../../sim-mirror.ts'
import type { Event } from '../events.ts'
import { type Model, partitionIn } from '../model.ts'
import { inputOf, type Workload } from './workload.ts'

/** Longer than the interval of the periodic import. */
const IMPORT_MS = 6_000

interface Schema {
  readonly id: number
  readonly text: string
  /** How many records the input partition's ledger had when the registration was acknowledged. */
  readonly recordCount: number
}

export class SchemaWorkload implements Workload {
  readonly events: readonly Event[] = [
    ['schemas', () => this.#registerAndRead()],
    ['schemas', () => this.#registerAndRead()],
    ['schemas', () => this.#registerLocal()]
  ]
  readonly #model: Model
  /** The schemas that the primary must have. */
  #schemas: Schema[] = []
  /** The text of every id that either cluster has assigned. */
  readonly #texts = new Map<number, string>()
  #schemaCount = 0
  /** Changes with the primary. A version number that both clusters assign is a conflict, which needs an operator. */
  #subject = 'app-0'
  /** Whether a cluster with a mirror gets registrations. Their large ids would hide a collision of sequential ones. */
  readonly #registersAtMirror: boolean

  constructor(model: Model) {
    this.#model = model
    this.#registersAtMirror = model.random.chance(0.5)
  }

  async setUp(): Promise<void> {
    if (this.#model.random.chance(0.7)) await this.#registerAtPrimary(this.#model.primary)
  }

  async check(): Promise<void> {
    const model = this.#model
    for (const cluster of model.isMirroring ? [model.primary, model.secondary] : [model.primary])
      for (const schema of this.#schemas)
        await model.eventually('SCHEMA_LOST', async () => {
          const status = await this.#lookUp(cluster, schema)
          return status === 200 ? null : `the lookup of schema ${schema.id} gets status ${status}`
        })
  }

  /** Producers keep registering schemas at the old primary, which nothing fences. */
  async cutOver(isForced: boolean, run: () => Promise<void>): Promise<void> {
    const model = this.#model
    const { primary, secondary } = model
    await this.#registerAtPrimary(primary)
    if (isForced && model.has('crashes') && model.random.chance(0.5)) await this.#interruptImport()
    const earlier = isForced ? [] : [...this.#schemas]
    const keepRegistering = async (): Promise<void> => {
      for (let left = 15; left > 0 && model.primary === primary; left--) {
        await this.#registerAtPrimary(primary)
        await model.pause(700)
      }
    }
    await Promise.all([run(), keepRegistering()])
    const used = model.has('standby') ? this.#usedBy(inputOf(model).committed()) : []
    this.#schemas = [...new Set([...earlier, ...used])]
    const { body } = await this.#call(secondary, `GET /mode/${this.#subject}`)
    holds(!('mode' in body), 'REJECTED', () => `${this.#subject} rejects new versions: ${JSON.stringify(body)}`)
    this.#subject = `app-${this.#schemaCount}`
  }

  /** Cuts the link for a while, and restarts the importing broker right after its first write. */
  async #interruptImport(): Promise<void> {
    const { sim, secondary } = this.#model
    const endOffset = (): number | undefined =>
      secondary.machines.get(schemasLeader(secondary))?.running?.partitions.find('_schemas', 0)?.highWatermark
    const [earlierEnd, untilMs] = [endOffset(), secondary.nowMs + IMPORT_MS]
    while (endOffset() === earlierEnd && secondary.nowMs < untilMs) await secondary.sleep(5)
    const id = secondary.controllerId
    if (id === null) return
    this.#model.count('interrupted schema imports')
    sim.cutLink()
    await secondary.stop('kill', id)
    secondary.start(id)
    void secondary.sleep(IMPORT_MS).then(() => sim.restoreLink())
  }

  async #registerAndRead(): Promise<void> {
    const model = this.#model
    const { primary, secondary, random } = model
    await this.#registerAtPrimary(primary)
    if (!model.isMirroring) return
    await model.pause(1_500)
    const { client, end } = secondary.session()
    const view = await client
      .node(random.pick(secondary.ids))
      .then(connection => readReplica(connection, partitionIn(secondary, inputOf(model))))
      .catch(() => null)
    end('kill')
    const schema = this.#usedBy(view?.records ?? []).at(-1)
    if (schema === undefined) return
    model.count('schema lookups', String(schema.id))
    const status = await this.#lookUp(secondary, schema)
    holds(status !== 404, 'SCHEMA_LOST', () => `the mirror serves a record, but not its schema ${schema.id}`)
  }

  #usedBy(records: readonly { readonly id: string | null }[]): Schema[] {
    const ids = new Set(records.map(({ id }) => id))
    const lastIndex = inputOf(this.#model)
      .entries()
      .findLastIndex(({ id }) => ids.has(id))
    return this.#schemas.filter(({ recordCount }) => recordCount <= lastIndex)
  }

  async #registerAtPrimary(primary: SimCluster): Promise<void> {
    const schema = await this.#register(primary, this.#subject)
    if (schema !== null) this.#schemas.push(schema)
  }

  /** Without a mirror or its topics, a cluster may assign the ids of the other one. */
  async #registerLocal(): Promise<void> {
    const model = this.#model
    const { image } = model.secondary
    if (image.mirrors.links.has(MIRROR) || [...image.topics()].some(({ mirror }) => mirror?.state === 'mirroring'))
      await this.#register(model.secondary, `local-${this.#schemaCount}`)
  }

  /** Null unless the registration is acknowledged. */
  async #register(cluster: SimCluster, subject: string): Promise<Schema | null> {
    if (!this.#registersAtMirror && cluster.image.mirrors.links.has(MIRROR)) return null
    const fields = [{ name: `field${this.#schemaCount++}`, type: 'int', default: 0 }]
    const text = JSON.stringify({ type: 'record', name: 'Event', fields })
    const { status, body } = await this.#call(cluster, `POST /subjects/${subject}/versions`, text)
    if (status === 0 || status >= 500) return null
    const { id } = body
    holds(id !== undefined, 'REJECTED', () => `${subject} rejects a schema: ${JSON.stringify(body)}`)
    holds(!this.#texts.has(id), 'SCHEMA_ID_REUSED', () => `${text} gets id ${id} of ${this.#texts.get(id)}`)
    this.#texts.set(id, text)
    this.#model.count('schemas', `${subject} ${id}`)
    return { id, text, recordCount: inputOf(this.#model).entries().length }
  }

  /** Resolves with the HTTP status. */
  async #lookUp(cluster: SimCluster, { id, text }: Schema): Promise<number> {
    const { status, body } = await this.#call(cluster, `GET /schemas/ids/${id}`)
    holds(status !== 200 || body.schema === text, 'WRONG_SCHEMA', () => `id ${id} is ${body.schema}, not ${text}`)
    return status
  }

  #call(cluster: SimCluster, line: string, schema?: string): Promise<RegistryResponse> {
    return callRegistry(cluster, this.#model.random.pick(cluster.ids), line, schema)
  }
}
