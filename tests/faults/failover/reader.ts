// A real group consumer that reads with its default settings while brokers fail and restart.
import { type ChildProcess } from 'node:child_process'
import path from 'node:path'
import { type ClientCommand, javaCommand, KAFKA, pythonCommand, SLF4J } from '../../support/client-commands.ts'
import { endClient, spawnClient, untilClient } from './client-process.ts'
import type { Gap } from './writer.ts'

const SOURCES = path.join(import.meta.dirname, 'clients')

interface ReaderKind {
  readonly command: ClientCommand
  readonly protocol: 'classic' | 'consumer'
}

const java: ClientCommand = () =>
  javaCommand(path.join(SOURCES, 'Reader.java'), [`${KAFKA}:kafka-clients:4.3.1`, SLF4J])
const librdkafka: ClientCommand = () => pythonCommand(path.join(SOURCES, 'reader.py'))

export const READERS: Readonly<Record<string, ReaderKind>> = {
  java: { command: java, protocol: 'classic' },
  'java-consumer': { command: java, protocol: 'consumer' },
  librdkafka: { command: librdkafka, protocol: 'classic' },
  'librdkafka-consumer': { command: librdkafka, protocol: 'consumer' }
}

export class Reader {
  readonly gaps: Gap[] = []
  /** How often the consumer has had partitions revoked, skipped records, and reread records. */
  readonly counts = { revoked: 0, missing: 0, again: 0 }
  readonly groupId: string
  readonly #child: ChildProcess
  /** The last number that was read, by partition. */
  readonly #lastNumbers = new Map<number, number>()
  #begunCount = 0

  constructor(
    command: readonly string[],
    protocol: string,
    from: { readonly bootstrap: string; readonly topic: string; readonly partitions: number }
  ) {
    const rest = [from.bootstrap, from.topic, String(from.partitions), protocol]
    this.#child = spawnClient([...command, ...rest], line => this.#onLine(line))
    this.groupId = `${protocol}-${this.#child.pid}`
  }

  /** Waits until the consumer has read from every partition. */
  async begun(partitions: number): Promise<void> {
    await untilClient(
      this.#child,
      () => this.#begunCount >= partitions,
      `group ${this.groupId} reads from each partition`
    )
  }

  /** Waits for the last acknowledged number of each partition. Rejects if the consumer has exited or stalls. */
  async caughtUp(acknowledged: readonly number[], partitions: number): Promise<void> {
    const ends = new Map(acknowledged.map(number => [number % partitions, number]))
    for (const [partition, number] of ends) {
      const what = `group ${this.groupId} reads number ${number} of partition ${partition}`
      await untilClient(this.#child, () => (this.#lastNumbers.get(partition) ?? -1) >= number, what)
    }
  }

  async end(): Promise<void> {
    await endClient(this.#child)
  }

  #onLine(line: string): void {
    const [kind = '', first = '', second = '', third = ''] = line.split(' ')
    if (kind === 'gap') this.gaps.push({ endedMs: Number(first), ms: Number(second), partition: Number(third) })
    else if (kind === 'read') this.#lastNumbers.set(Number(second), Number(first))
    else if (kind === 'begun') this.#begunCount++
    else if (kind === 'revoked' || kind === 'missing' || kind === 'again') this.counts[kind]++
  }
}
