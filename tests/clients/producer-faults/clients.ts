// The clients of the campaign, and how each is installed and started.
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

export interface Client {
  readonly name: string
  readonly command: ClientCommand
  /** Whether its producer can commit a group's offsets without being a member. */
  readonly commitsOffsets: boolean
}

const source = (file: string): string => path.join(import.meta.dirname, 'clients', file)

function java(version: string): ClientCommand {
  return () => javaCommand(source('Producers.java'), [`${KAFKA}:kafka-clients:${version}`, SLF4J])
}

/** Java 4.4 and franz-go use the transaction protocol of KIP-890, and the others the older one. */
export const CLIENTS: readonly Client[] = [
  { name: 'java-3.9', command: java('3.9.1'), commitsOffsets: true },
  { name: 'java-4.4', command: java('4.4.0'), commitsOffsets: true },
  { name: 'librdkafka', command: () => pythonCommand(source('producers.py')), commitsOffsets: true },
  { name: 'franz-go', command: () => goCommand(source('producers.go'), [FRANZ_GO]), commitsOffsets: false },
  { name: 'kafkajs', command: async () => [process.execPath, source('kafkajs-main.ts')], commitsOffsets: true }
]
