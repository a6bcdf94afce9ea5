// Runs a real client as a child process that reports on stdout, line by line.
import { type ChildProcess, spawn } from 'node:child_process'
import readline from 'node:readline'

/** The child is killed when this process exits. */
export function spawnClient([command = '', ...args]: readonly string[], onLine: (line: string) => void): ChildProcess {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const kill = (): void => void child.kill('SIGKILL')
  process.on('exit', kill)
  child.once('exit', () => process.off('exit', kill))
  readline.createInterface(child.stdout).on('line', onLine)
  return child
}
