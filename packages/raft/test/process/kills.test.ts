import { expect, test } from 'vitest'
import { tempDir } from '../../../testkit/src/temp-dir.ts'
import { runKills } from './kills.ts'

// `npm run test:long raft-kills` has 300 cycles.
test('responses stay linearizable while processes are killed', async () => {
  const { path, remove } = tempDir('raft-kills')
  try {
    const { writes, reads } = await runKills({ cycles: 3, seed: 1, directory: path })
    expect(writes).toBeGreaterThan(60)
    expect(reads).toBeGreaterThan(0)
  } finally {
    remove()
  }
})
