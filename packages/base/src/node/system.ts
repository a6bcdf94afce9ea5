// Reads the machine's memory size and processor count, and small files in /proc and /sys.
import fs from 'node:fs'
import os from 'node:os'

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
