// Ends the process immediately, even when a disk operation never finishes.
/**
 * Exits immediately. `process.exit` waits for the thread pool, which is forever if an fsync hangs on a dead device.
 * Replacing the process image with execve does not wait.
 */
export function endProcess(code: number): never {
  if (process.platform !== 'win32') process.execve?.(process.execPath, ['node', '-e', `process.exit(${code})`], {})
  process.exit(code)
}
