// A real producer that writes with its default settings while brokers fail and restart.

import { type ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { runningMs } from '../../../tools/wait.ts'
import { type ClientCommand, javaCommand, KAFKA, pythonCommand, SLF4J } from '../../support/client-commands.ts'
import { endClient, spawnClient, untilClient } from './client-process.ts'

const SOURCES = path.join(import.meta.dirname, 'clients')

export interface WriterKind {
  /** If true, duplicate or reordered records fail the test. */
  readonly isIdempotent: boolean
  readonly command: ClientCommand
}

const java = (version: string): WriterKind => ({
  isIdempotent: true,
  command: () => javaCommand(path.join(SOURCES, 'Writer.java'), [`${KAFKA}:kafka-clients:${version}`, SLF4J])
})

export const WRITERS: Readonly<Record<string, WriterKind>> = {
  'java-4.3': java('4.3.1'),
  'java-3.9': java('3.9.1'),
  librdkafka: { isIdempotent: false, command: () => pythonCommand(path.join(SOURCES, 'writer.py')) }
}

/** Twice the clients' request timeout. */
const RESUME_MS_MAX = 60_000

/** The time between two acknowledgements of one partition. */
export interface Gap {
  readonly endedMs: number
  readonly ms: number
  readonly partition: number
}

export class Writer {
  readonly gaps: Gap[] = []
  /** The writes that the producer reported as failed. */
  readonly failures: string[] = []
  readonly #child: ChildProcess
  readonly #file: string
  /** The time of the last acknowledgement, by partition. */
  readonly #lastMs = new Map<number, number>()
  #begunCount = 0

  constructor(
    command: readonly string[],
    to: { readonly bootstrap: string; readonly topic: string; readonly partitions: number; readonly rate: number },
    file: string
  ) {
    this.#file = file
    const rest = [to.bootstrap, to.topic, String(to.partitions), String(to.rate), file]
    this.#child = spawnClient([...command, ...rest], line => this.#onLine(line))
  }

  /** Waits until the producer has written to every partition. */
  async begun(partitions: number): Promise<void> {
    await untilClient(this.#child, () => this.#begunCount >= partitions, 'the producer writes to each partition')
  }

  /** Waits until every partition has acknowledged a write since `sinceMs`. Throws on a timeout. */
  async goesOnSince(sinceMs: number): Promise<void> {
    for (const deadlineMs = runningMs() + RESUME_MS_MAX; ;) {
      const [waiting] = [...this.#lastMs].find(([, lastMs]) => lastMs < sinceMs) ?? []
      if (waiting === undefined) return
      if (runningMs() > deadlineMs) {
        throw new Error(`partition ${waiting} has acknowledged nothing for ${RESUME_MS_MAX / 1_000} s`)
      }
      await new Promise(resolve => setTimeout(resolve, 20))
    }
  }

  /** Stops the producer once all its writes have completed. Returns the acknowledged numbers. */
  async end(): Promise<readonly number[]> {
    await endClient(this.#child)
    return fs.readFileSync(this.#file, 'latin1').trim().split('\n').map(Number)
  }

  #onLine(line: string): void {
    const [kind, first = '', second = '', third = ''] = line.split(' ')
    if (kind === 'gap') this.gaps.push({ endedMs: Number(first), ms: Number(second), partition: Number(third) })
    else if (kind === 'acknowledged') this.#lastMs.set(Number(second), Number(first))
    else if (kind === 'begun') this.#begunCount++
    else if (kind === 'failed') this.failures.push(line)
  }
}
