// Injects the network faults of the features `partitions`, `connections`, `bandwidth` and `push`.
import { nameOf } from '../machine.ts'
import { backoffSteps } from './backoff-steps.ts'
import { drawVictim, type FaultScene, type Scene, type Step } from './scene.ts'

/** The bandwidth of each slow connection. Fetching one segment of bulk data takes three seconds. */
const SLOW_BYTES_PER_SECOND = 16_000

/** The steps that need no workload and no operator. Their faults last until the cluster is reconnected. */
export function networkFaults(scene: FaultScene): Step[] {
  const { cluster, random, count } = scene
  const { tcp, network, trace } = cluster
  const fault = (kind: string, run: (victim: string, other: string) => void): (() => void) => {
    return () => {
      const id = drawVictim(scene)
      const others = cluster.ids.filter(each => each !== id)
      if (others.length === 0) return
      const near = [drawVictim(scene), cluster.controllerId].filter(each => others.includes(each ?? id)) as number[]
      const [victim, other] = [nameOf(id), nameOf(random.pick([random.pick(others), ...near, ...near]))]
      count(kind)
      trace.add(`FAULT: ${kind}: ${victim}, ${other}`)
      run(victim, other)
    }
  }
  const cut = (victim: string, other: string): void => {
    network.cut(victim, other)
    network.cut(other, victim)
  }
  const firewall = (victim: string): void => {
    const isInbound = random.chance(0.6)
    for (const other of cluster.ids.map(nameOf)) tcp.block(isInbound ? other : victim, isInbound ? victim : other)
  }
  const onConnection = (act: 'stall' | 'reset'): ((victim: string, other: string) => void) => {
    return (victim, other) => {
      for (const connection of tcp.between(victim, other)) if (random.chance(0.6)) connection[act]()
    }
  }
  return [
    [2, 'partitions', () => cluster.isolate(drawVictim(scene))],
    [2, 'partitions', fault('cut link', cut)],
    [1, 'partitions', fault('cut direction', (a, b) => (random.chance(0.5) ? network.cut(a, b) : network.cut(b, a)))],
    [2, 'partitions', () => isolateFromFollowers(scene), 'lasting'],
    [3, 'connections', fault('stalled connections', onConnection('stall'))],
    [2, 'connections', fault('reset connections', onConnection('reset'))],
    [2, 'connections', fault('firewall', firewall), 'lasting'],
    [2, 'push', fault('stalled connections', onConnection('stall'))],
    [1, 'push', fault('reset connections', onConnection('reset'))]
  ]
}

export function networkSteps(scene: Scene): Step[] {
  const { cluster } = scene
  return [
    ...networkFaults(scene),
    [cluster.ids.length > 3 ? 2 : 0, 'partitions', () => isolateUnfencedLeader(scene), 'lasting'],
    [2, 'partitions', () => cluster.reconnect()],
    [1, 'connections', () => restartBehindFirewall(scene), 'lasting'],
    [2, 'connections', () => stallReconnection(scene)],
    [2, 'connections', () => cluster.reconnect()],
    ...backoffSteps(scene),
    [4, 'bandwidth', () => fallBehindOnSlowLink(scene)],
    [1, 'push', () => writeSteadily(scene, 1_500)],
    [4, 'push', () => void writeSteadily(scene, 150)]
  ]
}

/** Writes faster than the followers acknowledge, so that each push stream has several batches in flight. */
async function writeSteadily({ cluster, plan, workload, ledger, count }: Scene, durationMs: number): Promise<void> {
  count('steady writes')
  for (const endMs = cluster.nowMs + durationMs; cluster.nowMs < endMs;) {
    workload.append(ledger, 1)
    await cluster.sleep(plan.diskMsMax > 5 ? 4 : 8)
  }
}

/** The followers crash and cannot reconnect to their leader, which then resigns in favor of unverified logs. */
async function restartBehindFirewall({ cluster, random, processes, workload, ledger, count }: Scene): Promise<void> {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  if (leader < 0) return
  count('restart behind a firewall')
  cluster.trace.add(`FAULT: the followers of ${nameOf(leader)} cannot connect to it`)
  const followers = replicas.filter(id => id !== leader && cluster.machines.has(id))
  for (const id of followers) {
    await processes.stop([id], 'kill')
    cluster.tcp.block(nameOf(id), nameOf(leader))
    await cluster.sleep(random.pick([0, 300]))
  }
  workload.append(ledger, random.between(0, 2))
  processes.start(...followers)
  await cluster.sleep(random.pick([0, 5_000]))
}

/** A follower reconnects to its leader twice. A request on the first connection arrives after the second opens. */
async function stallReconnection(scene: Scene): Promise<void> {
  const { cluster, random, ledger, count } = scene
  const { tcp } = cluster
  const [follower, leader] = [nameOf(drawVictim(scene)), nameOf(cluster.partition(ledger)?.leader ?? -1)]
  if (follower === leader) return
  count('stalled reconnection')
  cluster.trace.add(`FAULT: the next connections from ${follower} to ${leader} stall`)
  tcp.stallsAfter.set(`${follower}>${leader}`, random.between(1, 3))
  for (const connection of tcp.between(follower, leader)) connection.reset()
  await cluster.sleep(200)
  tcp.stallsAfter.clear()
  await cluster.sleep(2_200)
  cluster.reconnect()
}

/** Pauses one broker, or blocks one direction between two brokers, for less than the session timeout. */
export function glitch(scene: FaultScene): void {
  const { cluster, random, ledger } = scene
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  const ids = [leader, leader, cluster.controllerId ?? -1, drawVictim(scene), drawVictim(scene)]
  const draw = (): number => random.pick(ids.filter(id => cluster.machines.has(id)))
  const [from, to, ms] = [draw(), draw(), random.pick([30, 150, 500, 1_100])]
  const { life } = cluster.machine(from)
  if (from !== to) blockDirection(scene, from, to, ms)
  else if (life?.isPaused === false) {
    cluster.trace.add(`GLITCH: ${nameOf(from)} is paused for ${ms} ms`)
    life.pause()
    void cluster.sleep(ms).then(() => life.isPaused && life.resume())
  }
}

/** Blocks all links of a broker, each for a duration picked at random from `durationsMs`. */
export function blockLinks(scene: Scene, id: number, durationsMs: readonly number[]): void {
  for (const other of scene.cluster.ids.filter(each => each !== id)) {
    const ms = scene.random.pick(durationsMs)
    blockDirection(scene, id, other, ms)
    blockDirection(scene, other, id, ms)
  }
}

export function blockDirection({ cluster }: FaultScene, from: number, to: number, ms: number): void {
  if (from === to || cluster.network.cuts.has(`${nameOf(from)}>${nameOf(to)}`)) return
  cluster.trace.add(`GLITCH: nothing passes from ${nameOf(from)} to ${nameOf(to)} for ${ms} ms`)
  cluster.network.cut(nameOf(from), nameOf(to))
  void cluster.sleep(ms).then(() => cluster.network.restore(nameOf(from), nameOf(to)))
}

/** Disconnects the leader from its followers. It may still reach the controller. */
export function isolateFromFollowers({ cluster, ledger, count }: FaultScene): void {
  const { leader = -1, replicas = [] } = cluster.partition(ledger) ?? {}
  if (leader < 0) return
  count('leader cut from its followers')
  cluster.trace.add(`FAULT: ${nameOf(leader)} is cut from the other replicas`)
  for (const id of replicas.filter(each => each !== leader)) {
    cluster.network.cut(nameOf(leader), nameOf(id))
    cluster.network.cut(nameOf(id), nameOf(leader))
  }
}

/** Disconnects a leader from its followers but not from the controller. It is not fenced, so it has to resign. */
async function isolateUnfencedLeader(scene: Scene): Promise<void> {
  const { cluster, operator, topic, ledger } = scene
  const replicas = cluster.ids.filter(id => id !== cluster.controllerId).slice(0, 3)
  cluster.reconnect()
  operator.reassign(topic, ledger, replicas)
  await cluster.sleep(1_000)
  isolateFromFollowers(scene)
}

/** The link stays slow while the cluster heals, so the follower has to catch up over it. */
async function fallBehindOnSlowLink(scene: Scene): Promise<void> {
  const { cluster, processes, workload, ledger, count } = scene
  if (cluster.tcp.slowLinks.size > 0) return
  const id = drawVictim(scene)
  await processes.stop([id], 'graceful')
  await workload.writeBulk(ledger)
  count('slow link')
  cluster.trace.add(`FAULT: ${nameOf(id)} has a slow link`)
  cluster.tcp.slowLinks.set(nameOf(id), SLOW_BYTES_PER_SECOND)
  processes.start(id)
}
