// Reads and writes the file in which the retention clock survives a restart.
import { type Disk, type DiskWork, readWhole, replaceWhole } from '@streambus/base'
import type { BackgroundWriter } from '@streambus/storage-log'
import type { ClockCheckpoint } from './retention-clock.ts'

const FILE = 'retention-clock-checkpoint'
/**
 * Lines of milliseconds: the version, the trusted time and the running time, then one line for each minimum offset,
 * with its running time and its value. Version 0 ends after the trusted time.
 */
const VERSION_1 = /^1\n(\d{1,15})\n(\d{1,15})\n((?:\d{1,15} -?\d{1,15}\n)+)$/
const VERSION_0 = /^0\n(\d{1,15})\n$/

/** The latest checkpoint in any log directory; null if none has one. */
export function readClockCheckpoint(disk: Disk, logDirectories: readonly string[]): ClockCheckpoint | null {
  const paths = logDirectories.map(directory => `${directory}/${FILE}`).filter(path => disk.exists(path))
  // A corrupt file is ignored: the clock then trusts the wall clock at startup, and group offsets are kept longer.
  const checkpoints = paths.flatMap(path => decode(readWhole(disk, path).toString('utf8')) ?? [])
  return checkpoints.toSorted((a, b) => b.trustedMs - a.trustedMs)[0] ?? null
}

/** The file is durable on return. Throws DiskError. */
export function writeClockCheckpoint(disk: Disk, logDirectory: string, checkpoint: ClockCheckpoint): void {
  replaceWhole(disk, `${logDirectory}/${FILE}`, encode(checkpoint))
}

/** The asynchronous form of `writeClockCheckpoint`. */
export function storeClockCheckpoint(
  writer: BackgroundWriter,
  logDirectory: string,
  checkpoint: ClockCheckpoint
): DiskWork {
  return writer.replace(`${logDirectory}/${FILE}`, encode(checkpoint))
}

function encode({ trustedMs, runningMs, minimumOffsets }: ClockCheckpoint): Buffer {
  const offsetLines = minimumOffsets.map(({ sinceMs, offsetMs }) => [sinceMs, offsetMs])
  const lines = [[1], [trustedMs], [runningMs], ...offsetLines]
  return Buffer.from(lines.map(line => `${line.map(Math.floor).join(' ')}\n`).join(''))
}

function decode(text: string): ClockCheckpoint | null {
  const [, trusted, running = '0', offsetLines = `0 ${trusted}`] = VERSION_1.exec(text) ?? VERSION_0.exec(text) ?? []
  if (trusted === undefined) return null
  const minimumOffsets = Array.from(offsetLines.matchAll(/(\S+) (\S+)/g), ([, since, offset]) => ({
    sinceMs: Number(since),
    offsetMs: Number(offset)
  }))
  return { trustedMs: Number(trusted), runningMs: Number(running), minimumOffsets }
}
