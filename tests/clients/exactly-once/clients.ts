// The clients of the exactly-once test, and how each is installed and started.
import path from 'node:path'
import {
  type ClientCommand,
  FRANZ_GO,
  goCommand,
  javaCommand,
  KAFKA,
  pythonCommand,
  SLF4J
} from '../../support/client-commands.ts'
import { copyJob } from './copy-job.ts'
import { fileJob } from './file-job.ts'
import type { Job, JobResources } from './job.ts'
import { wordCountJob } from './word-count-job.ts'

const SOURCES = path.join(import.meta.dirname, 'clients')
const source = (file: string): string => path.join(SOURCES, file)

export interface Client {
  readonly name: string
  readonly job: (records: number, place: JobResources) => Job
  /** Whether several processes may share its work. */
  readonly canShare: boolean
  readonly command: ClientCommand
}

const copiers: Readonly<Record<string, ClientCommand>> = {
  'java-3.9': () => javaCommand(source('Copier.java'), [`${KAFKA}:kafka-clients:3.9.1`, SLF4J]),
  'java-4.3': () => javaCommand(source('Copier.java'), [`${KAFKA}:kafka-clients:4.3.1`, SLF4J]),
  'java-4.4': () => javaCommand(source('Copier.java'), [`${KAFKA}:kafka-clients:4.4.0`, SLF4J]),
  librdkafka: () => pythonCommand(source('confluent.py')),
  'franz-go': () => goCommand(source('copier.go'), [FRANZ_GO]),
  kafkajs: async () => [process.execPath, path.join(SOURCES, 'kafkajs-main.ts')],
  platformatic: async () => [process.execPath, path.join(SOURCES, 'platformatic-main.ts')],
  'kafka-python': () => pythonCommand(source('kafka_python.py'))
}

/** These clients omit the generation, so a member that has lost its partitions can still commit offsets. */
const WITHOUT_GENERATION: ReadonlySet<string> = new Set(['kafkajs'])

export const clients: readonly Client[] = [
  ...Object.entries(copiers).map(([name, command]) => {
    return { name, command, job: copyJob, canShare: !WITHOUT_GENERATION.has(name) }
  }),
  {
    name: 'streams',
    job: wordCountJob,
    canShare: false,
    command: () => javaCommand(source('WordCount.java'), [`${KAFKA}:kafka-streams:4.3.1`, SLF4J])
  },
  {
    name: 'connect',
    job: fileJob,
    canShare: false,
    command: () =>
      javaCommand(source('FileSource.java'), [`${KAFKA}:connect-runtime:4.3.1`, `${KAFKA}:connect-file:4.3.1`, SLF4J])
  }
]
