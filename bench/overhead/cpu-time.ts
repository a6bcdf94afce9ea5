// Reads how much CPU time a process has used, from the Linux scheduler's counters.
import fs from 'node:fs'

/**
 * Sums the CPU time of a process's threads from `schedstat`, which counts nanoseconds (`stat` counts 10 ms ticks).
 * Threads that have exited are missing, but no broker thread exits under load.
 */
export function cpuSeconds(pid: number): number {
  const tasks = `/proc/${pid}/task`
  let ns = 0
  for (const task of fs.readdirSync(tasks)) {
    const [running] = fs.readFileSync(`${tasks}/${task}/schedstat`, 'latin1').split(' ')
    ns += Number(running)
  }
  return ns / 1e9
}

/** The total CPU time of all descendant processes of `pid`. */
export function descendantCpuSeconds(pid: number): number {
  const parents = new Map<number, number>()
  for (const name of fs.readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue
    const parent = /^PPid:\s+(\d+)/m.exec(readOrDefault(() => fs.readFileSync(`/proc/${name}/status`, 'latin1'), ''))
    if (parent !== null) parents.set(Number(name), Number(parent[1]))
  }
  const isDescendant = (child: number): boolean => {
    const parent = parents.get(child)
    return parent !== undefined && (parent === pid || isDescendant(parent))
  }
  const children = [...parents.keys()].filter(isDescendant)
  return children.reduce((sum, child) => sum + readOrDefault(() => cpuSeconds(child), 0), 0)
}

/** A process may exit while its /proc files are being read. */
function readOrDefault<T>(read: () => T, fallback: T): T {
  try {
    return read()
  } catch {
    return fallback
  }
}
