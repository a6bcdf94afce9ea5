// Finds out which process holds the lock on a file, for error messages.
import fs from 'node:fs'

/** Describes the process that holds a lock. On Linux, /proc/locks lists those in this PID namespace. */
export function kernelHolder(path: string): string {
  if (process.platform !== 'linux') return 'another process'
  const { ino } = fs.statSync(path)
  const lines = readText('/proc/locks').split('\n')
  // A line reads `1: POSIX ADVISORY WRITE 1234 08:01:5678 0 EOF`. A waiter has `->` after the number.
  const fields = lines.map(line => line.split(/\s+/)).find(each => each[1] !== '->' && each[5]?.endsWith(`:${ino}`))
  const pid = Number(fields?.[4] ?? 0)
  return pid > 0 ? `process ${pid}` : 'a process that cannot be seen from here (another container or host)'
}

/** Describes the process named in a legacy lock file; null if it has exited. */
export function namedHolder(path: string): string | null {
  const [pid = '', started = ''] = readText(path).trim().split(' ')
  return /^[1-9]\d*$/.test(pid) && isAlive(Number(pid)) && startedAt(pid) === started ? `process ${pid}` : null
}

/**
 * A process's start time in clock ticks, from field 22 of /proc/PID/stat; empty without /proc. A zombie counts as
 * exited, because it keeps its PID but no files.
 */
function startedAt(pid: string): string {
  const stat = readText(`/proc/${pid}/stat`)
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields[0] === 'Z' || fields[0] === 'X' ? 'ended' : (fields[19] ?? '')
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

function readText(path: string): string {
  try {
    return fs.readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}
