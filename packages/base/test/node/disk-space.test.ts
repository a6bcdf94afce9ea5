import childProcess from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { nodeDisk } from '../../src/node/index.ts'

const MIB = 1024 ** 2
let devices = 0

/** Each call imitates another device, which has 2,048 fragments, 512 of them free. */
function mount(sizes: { readonly bsize: number; readonly frsize?: number }): void {
  const counts = { blocks: 2_048, bavail: 512, files: 0, ffree: 0 }
  vi.spyOn(fs, 'statfsSync').mockReturnValue({ ...counts, ...sizes } as fs.StatsFs)
  vi.spyOn(fs, 'statSync').mockReturnValue({ dev: --devices } as fs.Stats)
}

afterEach(() => void vi.restoreAllMocks())

test('space is counted in fragments, not in blocks of the preferred I/O size', () => {
  mount({ bsize: MIB, frsize: 4_096 })
  expect(nodeDisk.space(os.tmpdir())).toMatchObject({ totalBytes: 8 * MIB, availableBytes: 2 * MIB })
})

describe.skipIf(process.platform !== 'linux')('on a Node that does not report the fragment size', () => {
  test('stat is called once for each device with large blocks', () => {
    const stat = vi.spyOn(childProcess, 'execFileSync').mockReturnValue(Buffer.from('2048\n'))
    mount({ bsize: 4_096 })
    expect(nodeDisk.space(os.tmpdir()).availableBytes).toBe(2 * MIB)
    mount({ bsize: MIB })
    expect([0, 1].map(() => nodeDisk.space(os.tmpdir()).availableBytes)).toEqual([MIB, MIB])
    expect(stat).toHaveBeenCalledOnce()
  })

  test('the block size applies if stat fails', () => {
    mount({ bsize: MIB })
    expect(nodeDisk.space('/no such directory').availableBytes).toBe(512 * MIB)
  })
})
