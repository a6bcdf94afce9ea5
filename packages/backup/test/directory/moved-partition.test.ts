import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { LogsCopy } from '../../src/directory/copy-logs.ts'

const SEGMENT = '00000000000000000000.log'

test('a partition that moves to another log directory during a file backup is in the copy', async () => {
  const { path, remove } = tempDir('moved')
  onTestFinished(remove)
  fs.mkdirSync(`${path}/b`)
  for (const name of ['first-0', 'second-0']) {
    fs.mkdirSync(`${path}/a/${name}`, { recursive: true })
    fs.writeFileSync(`${path}/a/${name}/${SEGMENT}`, name)
  }
  const onBytes = () => {
    if (fs.existsSync(`${path}/a/second-0`)) fs.renameSync(`${path}/a/second-0`, `${path}/b/second-0`)
  }
  const directories = ['a', 'b'].map(name => ({ from: `${path}/${name}`, to: `${path}/copy-${name}` }))
  await new LogsCopy(directories, onBytes).refresh()
  expect(fs.readdirSync(`${path}/copy-a`)).toEqual(['first-0'])
  expect(fs.readdirSync(`${path}/copy-b/second-0`)).toEqual([SEGMENT])
})
