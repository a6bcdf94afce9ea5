import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

// After an update of Node, measure the flag's effect again, and then change the version in the module.
test("the flag is set on a clone's Node, whose V8 knows it", () => {
  const program = `
    import v8 from 'node:v8'
    import { tuneGcForDownloads } from '${new URL('../../src/node/download-gc.ts', import.meta.url).href}'
    const { setFlagsFromString } = v8
    v8.setFlagsFromString = flag => (console.log(flag), setFlagsFromString(flag))
    tuneGcForDownloads()`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect([stdout.trim(), stderr]).toEqual(['--external-memory-accounted-in-global-limit', ''])
})
