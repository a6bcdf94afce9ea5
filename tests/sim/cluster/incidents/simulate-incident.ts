// Makes one harmful change to a healthy cluster. If its applications then keep suffering, there must be an incident.
// Its repair must open no other incident.
import { type Incident, identityOf } from '@streambus/diagnosis'
import { shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { type ClusterOutcome, outcomeOf } from '../outcome.ts'
import { SimCluster } from '../sim-cluster.ts'
import { Applications, TOPIC, WINDOW_MS } from './applications.ts'
import { CHANGES, type Changed } from './changes.ts'

const HEALTHY_MS = 45_000
const DEADLINE_MS = 60_000
/** Applications suffer if they do so in this many of the windows until the deadline. A failover takes fewer. */
const SUFFERING_WINDOWS_MIN = 10
const RUN_MS = 110_000
const SETTINGS = {
  'metrics.enabled': 'true',
  'offsets.topic.num.partitions': '3',
  'auto.create.topics.enable': 'false'
}

export function simulateIncident(options: { seed: number; linesMax: number }): Promise<ClusterOutcome> {
  const brokers = options.seed % 2 === 0 ? 5 : 3
  const cluster = new SimCluster({ ...options, brokers, delayMsMax: 3, diskMsMax: 5, settings: SETTINGS })
  return outcomeOf(cluster, options.seed, new IncidentRun(cluster))
}

class IncidentRun {
  readonly counts = new Map<string, number>()
  readonly #cluster: SimCluster
  /** The first incident of each broker that has reported one, in the order of their times. */
  readonly #firsts = new Map<number, { readonly incident: Incident; readonly atMs: number }>()
  /** By identity, the first sighting of each incident. */
  readonly #sightings = new Map<string, { readonly incident: Incident; readonly atMs: number }>()

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  async script(): Promise<void> {
    const cluster = this.#cluster
    const { ids, random, trace } = cluster
    const replicaCount = random.pick([1, 2, 3, 3])
    const assignment = ids.map(id => [id, ...shuffled(random, ids).filter(each => each !== id)].slice(0, replicaCount))
    const topic = await cluster.admin.createTopic({ name: TOPIC, assignment })
    const applications = new Applications(cluster, assignment.length)
    applications.start(random.pick([500, 2_000]))
    for (const id of ids) void this.#poll(id)
    await cluster.sleep(HEALTHY_MS + random.between(0, WINDOW_MS))
    holds(this.#firsts.size === 0, 'FALSE_ALARM', () => JSON.stringify([...this.#firsts.values()][0]?.incident))
    const changedMs = cluster.nowMs
    const [name, change] = random.pick(Object.entries(CHANGES))
    const [id = 0, other = 0] = shuffled(random, ids)
    trace.add(`CHANGE: ${name}; brokers n${id} and n${other}; ${replicaCount} replicas`)
    const changed = await change({ cluster, applications, topic, id, other })
    await cluster.sleep(RUN_MS)
    this.#judge(name, changed, applications.suffering(changedMs))
    if (changed.repair !== undefined) await this.#checkRepair(name, changed.repair, applications)
  }

  async #checkRepair(name: string, repair: () => unknown, applications: Applications): Promise<void> {
    const cluster = this.#cluster
    cluster.trace.add('REPAIR')
    await repair()
    const repairedMs = cluster.nowMs
    await cluster.sleep(DEADLINE_MS)
    this.counts.set('repairs', 1)
    // The diagnosis may be one poll behind the applications.
    const lastWindow = Math.max(repairedMs / WINDOW_MS, ...applications.suffering(repairedMs).keys())
    const late = [...this.#sightings.values()].find(({ atMs }) => atMs > (lastWindow + 1) * WINDOW_MS)
    holds(late === undefined, 'FALSE_ALARM', () => `after the repair of "${name}": ${JSON.stringify(late)}`)
  }

  #judge(name: string, changed: Changed, suffering: ReadonlyMap<number, string>): void {
    const windows = [...suffering.keys()]
    const isLasting = (first: number): boolean =>
      windows.filter(each => each >= first && each < first + DEADLINE_MS / WINDOW_MS).length >= SUFFERING_WINDOWS_MIN
    const onset = windows.find(isLasting)
    if (onset === undefined) return void this.counts.set('runs without lasting suffering', 1)
    this.counts.set('runs with suffering', 1)
    // A changed broker may be cut off, and then knows less than the others.
    const first = [...this.#firsts].find(([id]) => !changed.brokers?.includes(id))?.[1]
    const lateMs = (first?.atMs ?? Infinity) - (onset + 1) * WINDOW_MS
    holds(
      lateMs <= DEADLINE_MS,
      'SILENT',
      () => `after "${name}", ${suffering.get(onset)}; an incident took ${lateMs} ms`
    )
    const incident = first?.incident as Incident
    this.counts.set(isNamedBy(incident, changed) ? 'named' : `not named: ${name} as ${incident.cause}`, 1)
  }

  /** Replaces the broker's own timer, which runs only with an admin port. */
  async #poll(id: number): Promise<void> {
    const cluster = this.#cluster
    let previous = ''
    for (await cluster.sleep(cluster.random.between(0, WINDOW_MS)); ; await cluster.sleep(WINDOW_MS)) {
      const { life, isServing, running } = cluster.machine(id)
      if (!isServing || life?.isPaused !== false) continue
      void running?.clusterView.diagnosis().then(copy => {
        const [incident] = copy?.incidents ?? []
        const text = copy?.incidents.map(identityOf).join('; ') ?? ''
        if (text !== previous) cluster.trace.add(`DIAGNOSIS of n${id}: ${text} ${JSON.stringify(incident?.evidence)}`)
        previous = text
        if (incident !== undefined && !this.#firsts.has(id)) this.#firsts.set(id, { incident, atMs: cluster.nowMs })
        for (const each of copy?.incidents ?? [])
          this.#sightings.getOrInsert(identityOf(each), { incident: each, atMs: cluster.nowMs })
      })
    }
  }
}

function isNamedBy({ subject, evidence, next }: Incident, { brokers = [], names = [], setting }: Changed): boolean {
  if (setting !== undefined) return [...evidence, next].some(text => text.includes(setting))
  return subject.kind === 'broker' ? brokers.includes(Number(subject.name)) : names.includes(subject.name)
}
