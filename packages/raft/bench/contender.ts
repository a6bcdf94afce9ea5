// The measurements of a three-process cluster, for any Raft implementation.

export interface Contender {
  readonly name: string
  /** Resolves with true if the write was committed. */
  put(process: number, key: string): Promise<boolean>
  leader(): Promise<number>
  /** Resolves when all three nodes are running and caught up. */
  settled(): Promise<void>
  kill(process: number): Promise<void>
  startProcess(process: number): void
  stop(): Promise<void>
}

const RETRY_MS = 5

/** Committed proposals per second on the leader, `inflight` at a time. */
export async function proposalRate(cluster: Contender, inflight: number, seconds: number): Promise<number> {
  const leader = await cluster.leader()
  const untilMs = performance.now() + seconds * 1_000
  let count = 0
  const client = async (name: number): Promise<void> => {
    while (performance.now() < untilMs) if (await cluster.put(leader, `key-${name}-${count}`)) count++
  }
  const beganMs = performance.now()
  await Promise.all(Array.from({ length: inflight }, (_, i) => client(i)))
  return (count * 1_000) / (performance.now() - beganMs)
}

/** The failover time: from killing the leader to the next committed proposal on another node. */
export async function failoverMs(cluster: Contender): Promise<number> {
  await cluster.settled()
  const leader = await cluster.leader()
  const others = [0, 1, 2].filter(i => i !== leader)
  const killedMs = performance.now()
  const ended = cluster.kill(leader)
  // Keep sending requests, because etcd holds a request without a leader for seconds and then rejects it.
  let isOver = false
  while (!isOver) {
    for (const i of others) void cluster.put(i, 'after').then(isDone => (isOver ||= isDone))
    await new Promise(resolve => setTimeout(resolve, RETRY_MS))
  }
  const gap = performance.now() - killedMs
  await ended
  cluster.startProcess(leader)
  return gap
}
