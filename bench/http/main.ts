// `npm run bench http`: the HTTP gateway's POST rate and fan-out, against a bare `node:http` server.
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { table } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { FULL, type Load, measureGateway, TINY, verdicts } from './measure.ts'
import { measureOverload } from './overload.ts'
import { BARE, startGateway } from './servers.ts'

const HELP = `usage: npm run bench http -- [options]

Compares one broker's HTTP gateway with a bare node:http server that appends each body to a file, and responds after a
shared fdatasync. The topic has one partition, and neither server has TLS or logins. Needs Linux, and a file descriptor
limit above the number of readers.

Fan-out: event streams follow the topic while records of 100 B are posted one at a time. Measures the time from sending
a POST until each reader has its record, and the highest growth of the server's resident memory. One process hosts all
readers, so the time includes its own reads.

POSTs: each keep-alive connection sends one record per request, and waits for the response. The passes alternate
between the servers, and each verifies the number of stored records.

Overload, with --overload instead of the above: while the readers get a record every second, two to eight senders of
JSON lines find the best rate. That rate and twice that rate then alternate. At last, all readers get one large record.

  --overload BYTES  the size of a batch, such as 10000000
  --launcher WORDS  starts its broker, such as "systemd-run --scope --quiet -p MemoryMax=512M"
  --quick           a short run with ${TINY.readers} readers
  --readers N       event streams, default ${FULL.readers}
  --records N       records that they receive, default ${FULL.records}
  --connections N   connections that send POSTs, default ${FULL.connections}
  --repeats N       passes of ${FULL.passMs / 1000} s per kind of POST, after a warm-up, default ${FULL.repeats}`

const OVERLOAD_PHASE_MS = 6000

interface Options extends Load {
  readonly batchBytes: number | null
  readonly launcher: readonly string[]
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      overload: { type: 'string' },
      launcher: { type: 'string' },
      readers: { type: 'string' },
      records: { type: 'string' },
      connections: { type: 'string' },
      repeats: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const load = { ...(values.quick ? TINY : FULL) }
  for (const name of ['readers', 'records', 'connections', 'repeats'] as const)
    load[name] = count(name, values[name] ?? String(load[name]))
  if (values.launcher !== undefined && values.overload === undefined) throw new Error('--launcher needs --overload')
  const batchBytes = values.overload === undefined ? null : count('overload', values.overload)
  return { ...load, batchBytes, launcher: values.launcher?.split(' ') ?? [] }
}

async function run({ batchBytes, launcher, ...load }: Options): Promise<void> {
  if (batchBytes !== null) {
    await using gateway = await startGateway(bundledCommand(), launcher)
    const lines = await measureOverload(gateway, { readers: load.readers, batchBytes, phaseMs: OVERLOAD_PHASE_MS })
    return console.log(lines.join('\n'))
  }
  console.log(`${load.readers} readers of ${load.records} records; POSTs on ${load.connections} connections`)
  const figures = await measureGateway(load, bundledCommand())
  const byName = [...figures].toSorted(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
  console.log(`${table(new Map(byName), BARE)}\n\n${verdicts(figures).join('\n')}`)
}

await runBench(HELP, readOptions, run)
