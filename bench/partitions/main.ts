// `npm run bench partitions`: what thousands of partitions cost on three brokers, beside Apache Kafka.
import path from 'node:path'
import { parseArgs } from 'node:util'
import { withCleanup } from '../../tests/faults/durability/cleanup.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { type Aim, formatVerdicts, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { type Cluster, startKafka, startStreamBus } from './clusters.ts'
import { measure, type Plan } from './measure.ts'

const HELP = `usage: npm run bench partitions -- [options]

Creates a topic with replication factor 3 on three new brokers, writes a record to each partition, rests,
kills and restarts the first broker, and deletes the topic. Runs on all systems are interleaved. Needs Linux.

  --partitions N    default 5000
  --kafka VERSION   also starts this release of Apache Kafka, such as 4.3.1; needs Java and Maven
  --checkout PATH   another installed checkout of StreamBus; repeatable
  --rest-seconds N  between the writes and the idle measurement (default 150, after which the writes are in the
                    segments and checkpoints); a new cluster rests a fifth of that
  --idle-seconds N  of each idle measurement (default 60, the interval of checkpoints)
  --repeats N       default 1`

const AIMS: readonly Aim[] = [
  { figure: 'empty, CPU of the busiest broker', of: null, atMost: 0.5 },
  { figure: 'idle, CPU of the busiest broker', of: null, atMost: 2 },
  { figure: 'idle, memory of the largest broker', of: null, atMost: 200 },
  { figure: 'create and first write', of: KAFKA, atMost: 1 },
  { figure: 'ISR shrinks', of: null, atMost: 0 },
  { figure: 'failover', of: null, atMost: 1 }
]

interface Options extends Plan {
  readonly kafka: string | undefined
  readonly checkouts: readonly string[]
  readonly repeats: number
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      partitions: { type: 'string', default: '5000' },
      kafka: { type: 'string' },
      checkout: { type: 'string', multiple: true, default: [] },
      'rest-seconds': { type: 'string', default: '150' },
      'idle-seconds': { type: 'string', default: '60' },
      repeats: { type: 'string', default: '1' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  return {
    partitions: count('partitions', values.partitions),
    kafka: values.kafka,
    checkouts: values.checkout.map(checkout => path.resolve(checkout)),
    restSeconds: count('rest-seconds', values['rest-seconds']),
    idleSeconds: count('idle-seconds', values['idle-seconds']),
    repeats: count('repeats', values.repeats)
  }
}

await runBench(HELP, readOptions, async options => {
  const { kafka, checkouts, repeats } = options
  const starters = new Map<string, () => Promise<Cluster>>([[STREAMBUS, () => startStreamBus(bundledCommand())]])
  for (const checkout of checkouts) starters.set(checkout, () => startStreamBus(bundledCommand(checkout)))
  if (kafka !== undefined) starters.set(KAFKA, () => startKafka(kafka))
  const figures: Figures = new Map()
  for (let run = 0; run < repeats; run++) {
    for (const [system, start] of starters) {
      await withCleanup(async cleanup => {
        const cluster = await start()
        cleanup.add(system, () => cluster.close())
        await measure(cluster, options, (name, unit, value) => {
          console.error(`${system}: ${name}: ${value.toFixed(2)} ${unit}`)
          record(figures, { name, system, unit }, value)
        })
      })
    }
  }
  console.log(`\n${markdown(figures, [...starters.keys()])}\n\n${formatVerdicts(figures, AIMS)}`)
})
