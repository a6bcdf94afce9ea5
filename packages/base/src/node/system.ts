// The real clock, random source and system information of this machine.

import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import type { Clock } from '../clock.ts'
import type { Prng } from '../prng.ts'
import { after, monotonicMs, wallMs } from './real-timers.ts'

const DELAY_MS_MAX = 2 ** 31 - 1

export const nodeClock: Clock = {
  monotonicMs,
  wallMs,
  after: (delayMs, run) => after(Math.min(Math.max(delayMs, 0), DELAY_MS_MAX), run)
}

export const nodePrng: Prng = {
  u32: () => randomBytes(4).readUInt32LE(0),
  bytes: count => randomBytes(count)
}

/** Information from the operating system about the machine and this process. */
export interface System {
  /** Reads a small file in /proc or /sys; null if it is missing or unreadable. */
  read(path: string): string | null
  /** Total memory of the machine. */
  readonly memoryBytes: number
  readonly processors: number
}

export const nodeSystem: System = {
  read(path) {
    try {
      return fs.readFileSync(path, 'latin1')
    } catch {
      return null
    }
  },
  get memoryBytes() {
    return os.totalmem()
  },
  get processors() {
    return os.cpus().length
  }
}
