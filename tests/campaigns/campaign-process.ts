// Runs one campaign in a process group of its own, so that its brokers and clients end with it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import type { Exit } from './schedule.ts'

/** How long a campaign may take to clean up after SIGINT. */
const CLEANUP_MS = 20_000

/** Runs Node with `args`. Once `signal` aborts, the result is `timeout`, whatever the exit code. */
export async function runProcess(args: readonly string[], logPath: string, signal: AbortSignal): Promise<Exit> {
  const log = fs.openSync(logPath, 'w')
  const detached = process.platform !== 'win32'
  const env = { ...process.env, NO_COLOR: '1' }
  const child = spawn(process.execPath, args, { stdio: ['ignore', log, log], detached, env })
  fs.closeSync(log)
  await once(child, 'spawn')
  const kill = (name: NodeJS.Signals): void => {
    try {
      if (detached) process.kill(-(child.pid as number), name)
      else child.kill(name)
    } catch {
      // No process of the group is left.
    }
  }
  let timer: NodeJS.Timeout | undefined
  const stop = (): void => {
    kill('SIGINT')
    timer = setTimeout(kill, CLEANUP_MS, 'SIGKILL')
  }
  if (signal.aborted) stop()
  else signal.addEventListener('abort', stop)
  await once(child, 'exit')
  signal.removeEventListener('abort', stop)
  clearTimeout(timer)
  kill('SIGKILL')
  const end = signal.aborted ? 'timeout' : (child.exitCode ?? `${child.signalCode}`)
  return { end, output: fs.readFileSync(logPath, 'utf8') }
}
