// Measures the cost of TLS (`npm run bench tls`): CPU time per GB produced and fetched, which other load on the
// machine barely affects, and throughput, optionally compared with another broker.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { freePort } from '@streambus/testkit'
import { median } from '../tools/quantile.ts'
import { exitWithUsage, parseOptions } from '../tools/script-options.ts'
import { BrokerProcess } from './broker-process.ts'
import { runFetch } from './fetch-load.ts'
import { runProduce } from './load.ts'
import { temporaryDirectory } from './temporary-directory.ts'
import { createTopic, deleteTopic, latestOffset } from './topics.ts'
import type { Address } from './wire-socket.ts'

const USAGE = `usage: npm run bench tls -- [options]

  --mib N                       data to produce and fetch (default 512)
  --repeats N                   default 3
  --batch-bytes N               default 65536
  --profile DIRECTORY           writes a CPU profile of the broker there
  --beside PLAIN-PORT,TLS-PORT  also measures another broker on this machine, such as Apache Kafka
  --ca FILE                     with --beside: the CA certificate of that broker`

const { values } = parseOptions(USAGE, {
  options: {
    mib: { type: 'string', default: '512' },
    repeats: { type: 'string', default: '3' },
    'batch-bytes': { type: 'string', default: '65536' },
    profile: { type: 'string' },
    beside: { type: 'string' },
    ca: { type: 'string' }
  }
})
if ((values.beside === undefined) !== (values.ca === undefined)) exitWithUsage(USAGE, '--beside and --ca go together')

interface Measured {
  readonly name: string
  readonly plain: Address
  readonly secured: Address
  /** Reads the CPU time of the broker process. Null if the process is unknown. */
  readonly cpuMs: (() => number) | null
}

const host = '127.0.0.1'
const bytesMax = Number(values.mib) * 2 ** 20
const shape = { partitions: 2, connections: 4, recordBytes: 1024, durationMsMax: 600_000 }
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs: Date.now(), days: 2 })
const own = makeCertificate({ commonName: 'b', authority, hosts: [host], fromMs: Date.now(), days: 2 })
const directory = temporaryDirectory('tls')
writeFileSync(path.join(directory, 'broker.pem'), own.key + own.certificate)
const plain = { host, port: await freePort() }
const secured = { host, port: await freePort(), ca: authority.certificate }
const broker = await BrokerProcess.start({
  address: plain,
  nodeArguments: values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`],
  environment: {
    STREAMBUS_LISTENERS: `PLAINTEXT://${host}:${plain.port},SSL://${host}:${secured.port}`,
    STREAMBUS_SSL_KEYSTORE_LOCATION: path.join(directory, 'broker.pem'),
    STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none'
  }
})
const systems: Measured[] = [{ name: 'streambus', plain, secured, cpuMs: () => broker.cpuMs() }]
if (values.beside !== undefined && values.ca !== undefined) {
  const [plainPort = 0, securedPort = 0] = values.beside.split(',').map(Number)
  const ca = readFileSync(values.ca, 'utf8')
  systems.push({
    name: 'beside',
    plain: { host, port: plainPort },
    secured: { host, port: securedPort, ca },
    cpuMs: null
  })
}

const results = new Map<string, number[]>()
const note = (name: string, figure: number): void => void results.set(name, [...(results.get(name) ?? []), figure])

async function measure(
  what: string,
  { cpuMs }: Measured,
  run: () => Promise<{ readonly bytes: number }>
): Promise<void> {
  const [beganMs, beganCpuMs] = [performance.now(), cpuMs?.() ?? 0]
  const { bytes } = await run()
  note(`${what}, MB/s`, bytes / 1000 / (performance.now() - beganMs))
  if (cpuMs !== null) note(`${what}, processor seconds per GB`, (cpuMs() - beganCpuMs) / 1000 / (bytes / 1e9))
}

try {
  // Round 0 warms up the JIT compilers, and its results are discarded.
  for (let round = 0; round <= Number(values.repeats); round++) {
    if (round === 1) results.clear()
    for (const system of systems) {
      for (const transport of ['plain', 'TLS'] as const) {
        const address = transport === 'plain' ? system.plain : system.secured
        const topic = `${transport}-${round}`
        await createTopic(system.plain, topic, shape.partitions)
        const load = { ...shape, topic, acks: -1, batchBytes: Number(values['batch-bytes']), inFlight: 5 } as const
        await measure(`${system.name} produce ${transport}`, system, () => runProduce(address, { ...load, bytesMax }))
        const endOffsets = [await latestOffset(system.plain, topic, 0), await latestOffset(system.plain, topic, 1)]
        const reading = { ...shape, topic, partitionBytesMax: 2 ** 20, endOffsets, bytesMax }
        await measure(`${system.name} fetch ${transport}`, system, () => runFetch(address, reading))
        await deleteTopic(system.plain, topic)
      }
    }
  }
} finally {
  await broker.stop()
}
for (const [name, figures] of [...results].toSorted(([a], [b]) => a.localeCompare(b))) {
  const sorted = figures.toSorted((a, b) => a - b)
  console.log(`${name.padEnd(54)} ${show(median(sorted))}  (${sorted.map(show).join(', ')})`)
}

function show(figure: number): string {
  return figure.toPrecision(3)
}
