// The harmful changes from which a generated incident draws one, and what a right diagnosis would name for each.
import { alterClientQuotasApi } from '@streambus/protocol'
import type { TopicRef } from '../../../faults/safety/session.ts'
import { LOG_DIR, nameOf } from '../machine.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { type Application, type Applications, GROUP, TOPIC } from './applications.ts'

export interface Scene {
  readonly cluster: SimCluster
  readonly applications: Applications
  readonly topic: TopicRef
  /** Two different brokers, drawn at random. */
  readonly id: number
  readonly other: number
}

/** What was changed. An incident names it by its subject, or a setting by its text. */
export interface Changed {
  readonly brokers?: readonly number[]
  readonly names?: readonly string[]
  readonly setting?: string
  /** Undoes the change, as an operator would in response to the incident. */
  readonly repair?: () => unknown
}

type Role = 'producer' | 'consumer'
type Change = (scene: Scene) => Promise<Changed>

function onBroker(change: (scene: Scene) => unknown): Change {
  return async scene => (await change(scene), { brokers: [scene.id] })
}

function onLink(change: (cluster: SimCluster, from: string, to: string) => unknown): Change {
  return async ({ cluster, id, other }) => (change(cluster, nameOf(id), nameOf(other)), { brokers: [id, other] })
}

function repairedBy(repair: (scene: Scene) => unknown, change: Change): Change {
  return async scene => ({ ...(await change(scene)), repair: () => repair(scene) })
}

function stopped(how: 'graceful' | 'kill' | 'power'): Change {
  return repairedBy(
    ({ cluster, id }) => cluster.start(id),
    onBroker(({ cluster, id }) => cluster.stop(how, id))
  )
}

function consumerSetting(name: 'processingMs' | 'crashAfterMs', values: readonly number[]): Change {
  return repairedBy(
    ({ applications }) => (applications[name] = 0),
    onApplication('consumer', (_, { applications, cluster }) => (applications[name] = cluster.random.pick(values)))
  )
}

function namesOf(applications: Applications, role: Role): string[] {
  return [applications[role].clientId, ...(role === 'consumer' ? [GROUP] : [])]
}

function onApplication(role: Role, change: (app: Application, scene: Scene) => unknown): Change {
  return async scene => {
    await change(scene.applications[role], scene)
    return { names: namesOf(scene.applications, role) }
  }
}

function blockedFromBroker(...roles: readonly Role[]): Change {
  return async ({ cluster, applications, id }) => {
    for (const role of roles) cluster.tcp.block(applications[role].process.name, nameOf(id))
    return { brokers: [id], names: roles.flatMap(role => namesOf(applications, role)) }
  }
}

function topicSetting(setting: string, value: string): Change {
  return async ({ cluster, topic }) => (await cluster.admin.setConfig(topic, setting, value), { setting })
}

function quota(role: Role): Change {
  return onApplication(role, ({ clientId: entityName }, { cluster }) => {
    const ops = [{ key: `${role}_byte_rate`, value: cluster.random.pick([50, 300]), remove: false }]
    const entries = [{ entity: [{ entityType: 'client-id', entityName }], ops }]
    return cluster.send(alterClientQuotasApi, { entries, validateOnly: false })
  })
}

/** Blocks the event loop again and again, as a CPU limit does. */
async function starve({ cluster, id }: Scene): Promise<void> {
  const blockMs = cluster.random.pick([80, 250, 600])
  for (;;) {
    cluster.machine(id).life?.block(blockMs)
    await cluster.sleep(blockMs + 20)
  }
}

const DELAYS_MS = [100, 200, 400, 900, 2_500]

export const CHANGES: Readonly<Record<string, Change>> = {
  shutdown: stopped('graceful'),
  kill: stopped('kill'),
  'power loss': stopped('power'),
  pause: onBroker(({ cluster, id }) => cluster.pause(id)),
  'CPU limit': onBroker(scene => void starve(scene)),
  'clock skew': onBroker(({ cluster, id }) => cluster.machine(id).setClockSkew(cluster.random.pick([-9e6, 9e6]))),
  'full disk': onBroker(({ cluster, id }) => cluster.machine(id).fillDisk(`${LOG_DIR}/${TOPIC}`)),
  'hung fsync': onBroker(({ cluster, id }) => cluster.machine(id).hangSyncs(`${LOG_DIR}/${TOPIC}`)),
  'no file descriptors': onBroker(({ cluster, id }) => cluster.machine(id).failOpen({ code: 'EMFILE', path: TOPIC })),
  'slow disk': onBroker(({ cluster, id }) => {
    cluster.machine(id).disk.slowFiles = { path: LOG_DIR, fsyncMs: cluster.random.pick(DELAYS_MS) }
  }),
  isolation: onBroker(({ cluster, id }) => cluster.isolate(id)),
  latency: onBroker(({ cluster, id }) => cluster.tcp.distances.set(nameOf(id), cluster.random.pick(DELAYS_MS))),
  congestion: onBroker(({ cluster, id }) => cluster.tcp.latencies.set(nameOf(id), cluster.random.pick(DELAYS_MS))),
  bandwidth: onBroker(({ cluster, id }) => cluster.tcp.slowLinks.set(nameOf(id), cluster.random.pick([1_000, 4_000]))),
  'inbound firewall': onBroker(({ cluster, id }) =>
    cluster.ids.map(from => cluster.tcp.block(nameOf(from), nameOf(id)))
  ),
  'outbound firewall': onBroker(({ cluster, id }) => cluster.ids.map(to => cluster.tcp.block(nameOf(id), nameOf(to)))),
  'cut link': onLink(({ network }, from, to) => network.cuts.add(`${from}>${to}`).add(`${to}>${from}`)),
  'cut direction': onLink(({ network }, from, to) => network.cut(from, to)),
  'stalled connections': onLink(({ tcp }, from, to) => tcp.between(from, to).map(each => each.stall())),
  'firewall for all clients': blockedFromBroker('producer', 'consumer'),
  'firewall for the producer': blockedFromBroker('producer'),
  'firewall for the consumer': blockedFromBroker('consumer'),
  'paused consumer': onApplication('consumer', ({ process }) => process.clock.pause()),
  'slow consumer': consumerSetting('processingMs', [8_000, 20_000, 100_000]),
  'crashing consumer': consumerSetting('crashAfterMs', [1_000, 5_000, 15_000]),
  'producer clock': onApplication('producer', ({ process }) => (process.clock.skewMs = 86_400_000)),
  'producer quota': quota('producer'),
  'consumer quota': quota('consumer'),
  'small batches': topicSetting('max.message.bytes', '200'),
  compaction: topicSetting('cleanup.policy', 'compact'),
  'deleted topic': async ({ cluster, topic }) => (await cluster.admin.deleteTopic(topic), { setting: TOPIC })
}
