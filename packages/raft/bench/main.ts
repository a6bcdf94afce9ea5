// `npm run bench raft`: committed proposals per second and failover time, compared with etcd.
import fs from 'node:fs'
import os from 'node:os'
import { quantile } from '../../../tools/quantile.ts'
import { parseOptions } from '../../../tools/script-options.ts'
import { ExampleCluster } from '../example/cluster.ts'
import { measureSingleNode } from './alone.ts'
import { type Contender, failoverMs, proposalRate } from './contender.ts'
import { EtcdCluster } from './etcd.ts'

const USAGE = `usage: npm run bench raft -- [options]

  --etcd PATH  the etcd executable (default: etcd on the PATH)
  --rounds N   measurements per concurrency level (default 5)
  --seconds N  the duration of each (default 2)
  --kills N    how often the leader is killed (default 20)`

const { values } = parseOptions(USAGE, {
  options: {
    etcd: { type: 'string', default: 'etcd' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
    kills: { type: 'string', default: '20' }
  }
})
const INFLIGHT = [1, 16, 256]

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

async function startOurs(directory: string): Promise<Contender> {
  const cluster = await ExampleCluster.start(directory)
  return {
    name: 'raft',
    put: async (i, key) => (await cluster.connection(i).request(`set ${key} ${key}`))?.startsWith('ok') === true,
    leader: () => cluster.leader(),
    settled: () => cluster.settled(),
    kill: i => cluster.kill(i),
    startProcess: i => cluster.startProcess(i),
    stop: () => cluster.stop()
  }
}

/** Appends of 128 bytes, each followed by its own fdatasync: what the disk alone allows with one in flight. */
function syncRate(directory: string, seconds: number): number {
  const file = fs.openSync(`${directory}/bare`, 'a')
  const untilMs = performance.now() + seconds * 1_000
  let count = 0
  for (; performance.now() < untilMs; count++) {
    fs.writeSync(file, Buffer.alloc(128))
    fs.fdatasyncSync(file)
  }
  fs.closeSync(file)
  return count / seconds
}

function figure(samples: readonly number[], q: number, digits = 0): string {
  return quantile(samples, q).toFixed(digits)
}

const path = fs.mkdtempSync(`${os.tmpdir()}/bench-raft-`)
const clusters: Contender[] = []
try {
  const { proposals, writes } = await measureSingleNode(path)
  const [proposal, write] = [proposals, writes].map(each => figure(each, 0.5, 2))
  print(`a proposal to a cluster of one: p50 ${proposal} ms; a write with a sync, in turns with it: ${write} ms`)
  fs.mkdirSync(`${path}/ours`)
  clusters.push(await startOurs(`${path}/ours`), await EtcdCluster.start(values.etcd, `${path}/etcd`))
  for (const cluster of clusters) await cluster.settled()
  const seconds = Number(values.seconds)
  const bare = Array.from({ length: 3 }, () => syncRate(path, 0.5))
  print(`bare fdatasync: ${figure(bare, 0.5)} a second`)
  for (const inflight of INFLIGHT) {
    const rates = clusters.map((): number[] => [])
    // Interleave the runs, so that background load affects both alike.
    for (let round = 0; round < Number(values.rounds); round++) {
      for (const [i, cluster] of clusters.entries()) rates[i]?.push(await proposalRate(cluster, inflight, seconds))
    }
    const texts = clusters.map(({ name }, i) => `${name} ${figure(rates[i] ?? [], 0.5)}`)
    print(`${inflight} in flight, committed a second: ${texts.join(', ')}`)
  }
  const gaps = clusters.map((): number[] => [])
  for (let kill = 0; kill < Number(values.kills); kill++) {
    for (const [i, cluster] of clusters.entries()) gaps[i]?.push(await failoverMs(cluster))
  }
  for (const [i, { name }] of clusters.entries()) {
    const all = gaps[i] ?? []
    print(
      `${name}, from a leader's death to the next commit: p50 ${figure(all, 0.5)} ms, p99 ${figure(all, 0.99)} ms, worst ${figure(all, 1)} ms`
    )
  }
} finally {
  for (const cluster of clusters) await cluster.stop()
  fs.rmSync(path, { recursive: true, force: true })
}
