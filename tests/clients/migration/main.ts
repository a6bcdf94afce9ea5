// `npm run test:long migration`: runs the commands of a migration guide, from Apache Kafka to StreamBus and back.
import { tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { withCleanup } from '../../faults/durability/cleanup.ts'
import { jars, KAFKA } from '../../support/client-commands.ts'
import { RELEASES, type Release, startSource, startTarget } from './clusters.ts'
import { report } from './guide.ts'
import { migrate } from './migration.ts'
import { mirrorMakerRoundTrip } from './mirror-maker.ts'
import { Workload } from './workload.ts'

const USAGE = `usage: npm run test:long migration -- [options]

Follows docs/MIGRATION.md with three Apache Kafka brokers: once from each release, and then once more from each
with every command failing once. Needs java and jq.

  --kafka VERSION   only this release: ${RELEASES.map(({ version }) => version).join(', ')}
  --failures yes|no only the runs with, or without, failing commands
  --kills N         brokers to kill in each cluster before the cut-over, which kills two more (default 1)
  --seed N          selects the brokers to kill (default 0)
  --brokers N       StreamBus brokers, 3 to 9 (default 5)
  --mirror-maker    follow docs/MIRRORMAKER.md instead, with the newest release and one kill in each cluster
  --classpath PATH  Kafka's libraries, such as 'KAFKA_HOME/libs/*' (default: Maven downloads them)`
const JVM_OPTIONS = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Xmx400m',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'
]
const ARTIFACTS = ['kafka_2.13', 'kafka-streams', 'connect-mirror', 'connect-runtime', 'connect-file']

const { values } = parseOptions(USAGE, {
  options: {
    kafka: { type: 'string' },
    failures: { type: 'string' },
    kills: { type: 'string', default: '1' },
    seed: { type: 'string', default: '0' },
    brokers: { type: 'string', default: '5' },
    'mirror-maker': { type: 'boolean', default: false },
    classpath: { type: 'string' }
  }
})
const integer = (text: string, min = 0): number =>
  /^\d+$/.test(text) && Number(text) >= min ? Number(text) : exitWithUsage(USAGE)
const [kills, seed, size] = [integer(values.kills), integer(values.seed), integer(values.brokers, 3)]
const newest = RELEASES.at(-1) as Release
const only = values.kafka ?? (values['mirror-maker'] ? newest.version : undefined)
const releases = RELEASES.filter(({ version }) => version === (only ?? version))
const modes = ['no', 'yes'].filter(mode => mode === (values.failures ?? (values['mirror-maker'] ? 'no' : mode)))
if (releases.length * modes.length === 0) exitWithUsage(USAGE)

/** The clients are always those of the newest release. */
async function classpathOf(release: Release): Promise<string> {
  const artifacts = (release === newest ? ARTIFACTS : ['kafka_2.13']).map(name => `${KAFKA}:${name}:${release.version}`)
  const given = release === newest ? values.classpath : undefined
  const classpath = given ?? (await jars([...artifacts, 'org.slf4j:slf4j-simple:1.7.36']))
  return classpath ?? exitWithUsage(USAGE, `mvn is not on the PATH; use --classpath with --kafka ${newest.version}`)
}

async function run(release: Release, hasFailures: boolean): Promise<void> {
  const directory = tempDir('migration')
  // A killed JVM leaves its native libraries in its temporary directory.
  const options = [...JVM_OPTIONS, `-Djava.io.tmpdir=${directory.path}`, '-cp']
  const [java, serverJava] = [
    [...options, await classpathOf(newest)],
    [...options, await classpathOf(release)]
  ]
  try {
    await withCleanup(async cleanup => {
      const environment = { release, java, serverJava, directory: directory.path, cleanup, seed }
      const workload = new Workload(environment)
      const kafka = await startSource(environment)
      const streambus = await startTarget(environment, size)
      for (const cluster of [kafka, streambus]) await cluster.untilHealthy()
      report('both clusters are ready')
      await workload.load(kafka)
      if (values['mirror-maker']) await mirrorMakerRoundTrip(workload, kafka, streambus)
      else await migrate({ workload, kafka, streambus, kills, hasFailures })
      await workload.finish(kafka)
    })
  } catch (error) {
    console.error(error, `\nthe logs are in ${directory.path}`)
    // Concurrent steps may still be retrying.
    process.exit(1)
  }
  directory.remove()
  report(`ok from Kafka ${release.version}${hasFailures ? ', with failing commands' : ''}`)
}

for (const mode of modes) for (const release of releases) await run(release, mode === 'yes')
