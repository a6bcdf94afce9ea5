// Kills spawned brokers and removes temporary directories when this process dies, even by SIGKILL.
//
// A killed test cannot clean up, and a paused broker cannot notice that its test is gone. So a small detached process
// receives the list through a pipe, and acts when the operating system closes that pipe.
import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import path from 'node:path'

/** The cleanup process's code. It is inline JavaScript, so that it starts quickly and needs no file in the package. */
const SCRIPT = `
const targets = new Set()
const attempt = action => { try { action() } catch {} }
require('node:readline').createInterface(process.stdin).on('line', line => {
  const [operation, target] = JSON.parse(line)
  targets[operation](target)
}).on('close', () => {
  const all = [...targets]
  const pids = all.filter(target => typeof target === 'number')
  for (const pid of pids) attempt(() => process.kill(pid, 'SIGKILL'))
  setTimeout(() => {
    for (const directory of all.filter(target => typeof target === 'string'))
      attempt(() => require('node:fs').rmSync(directory, { recursive: true, force: true, maxRetries: 10 }))
  }, pids.length === 0 ? 0 : 100)
})`

let pipe: Socket | null | undefined

/** Registers a process id to kill or a directory to remove on exit. Returns a function that unregisters it. */
export function reapOnExit(target: number | string): () => void {
  const resolvedTarget = typeof target === 'string' ? path.resolve(target) : target
  const send = (operation: 'add' | 'delete'): void =>
    void pipe?.write(`${JSON.stringify([operation, resolvedTarget])}\n`)
  if (pipe === undefined) pipe = startReaper()
  send('add')
  return () => send('delete')
}

/** Spawns the cleanup process and returns its pipe. Null if spawning is forbidden; then only `stop` cleans up. */
function startReaper(): Socket | null {
  try {
    const child = spawn(process.execPath, ['-e', SCRIPT], {
      // Detach from the process group (on Windows, the job object), which is killed together with this process.
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      cwd: path.parse(process.execPath).root,
      env: { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' },
      windowsHide: true
    })
    child.on('error', () => {}).unref()
    return (child.stdin as Socket).on('error', () => {}).unref()
  } catch {
    return null
  }
}
