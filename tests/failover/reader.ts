// A real client that reads in a group with its default settings while brokers come and go.
import { type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { type ClientCommand, javaCommand, KAFKA, pythonCommand, SLF4J } from '../client-commands.ts'
import { spawnClient } from './client-process.ts'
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
  /** How often it has lost partitions, left out records, and read some again. */
  readonly counts = { revoked: 0, missing: 0, again: 0 }
  readonly groupId: string
  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>
  #begunCount = 0

  constructor(
    command: readonly string[],
    protocol: string,
    from: { readonly bootstrap: string; readonly topic: string; readonly partitions: number }
  ) {
    const rest = [from.bootstrap, from.topic, String(from.partitions), protocol]
    this.#child = spawnClient([...command, ...rest], line => this.#note(line))
    this.groupId = `${protocol}-${this.#child.pid}`
    this.#exited = once(this.#child, 'exit')
  }

  /** It has read something of each partition. */
  async begun(partitions: number): Promise<void> {
    while (this.#begunCount < partitions) await new Promise(resolve => setTimeout(resolve, 20))
  }

  async end(): Promise<void> {
    this.#child.stdin?.end()
    await this.#exited
  }

  #note(line: string): void {
    const [kind = '', first = '', second = '', third = ''] = line.split(' ')
    if (kind === 'gap') this.gaps.push({ endedMs: Number(first), ms: Number(second), partition: Number(third) })
    else if (kind === 'begun') this.#begunCount++
    else if (kind === 'revoked' || kind === 'missing' || kind === 'again') this.counts[kind]++
  }
}
