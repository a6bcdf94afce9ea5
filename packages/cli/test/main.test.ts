import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { describe, expect, it } from 'vitest'

const PROGRAM = path.join(import.meta.dirname, '../bin/streambus.js')

/** Runs a shell command line in which `streambus` is the command. */
function shell(line: string, cwd = '.'): { status: number | null; stderr: string } {
  const { status, stderr } = spawnSync(
    'sh',
    ['-c', `streambus() { "${process.execPath}" "${PROGRAM}" "$@"; }; ${line}`],
    { cwd, encoding: 'utf8' }
  )
  return { status, stderr }
}

describe.skipIf(process.platform !== 'linux')('output that cannot be written', () => {
  it.each(['--version', '--help', 'completion bash', 'completion bash --json'])('of %s ends with exit code 5', args => {
    const { status, stderr } = shell(`streambus ${args} > /dev/full`)
    expect(status).toBe(5)
    expect(stderr).toContain('cannot write to standard output: ENOSPC')
  })

  it('also ends with exit code 5 after a partial write', () => {
    const directory = tempDir('output')
    try {
      // A file size limit of 1 KiB simulates a nearly full disk.
      expect(shell('ulimit -f 2; streambus --help > out', directory.path)).toEqual({
        status: 5,
        stderr: expect.stringContaining('EFBIG')
      })
      expect(readFileSync(path.join(directory.path, 'out'))).toHaveLength(1024)
    } finally {
      directory.remove()
    }
  })

  it('because the reader closed the pipe is not a failure', () => {
    expect(shell('{ streambus --help; echo "exit code $?" >&2; } | true').stderr).toBe('exit code 0\n')
  })
})
