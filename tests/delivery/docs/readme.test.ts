// Runs the first steps of README.md against a broker. Its job queue is an example that the package's tests run.
import fs from 'node:fs'
import path from 'node:path'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { printed } from '../../support/printed.ts'
import { examples } from '../package/examples.ts'
import { blocksOf } from './markdown.ts'

const blocks = blocksOf(fs.readFileSync(path.join(import.meta.dirname, '../../../README.md'), 'utf8'))
const textOf = (language: string): string => blocks.find(block => block.language === language)?.text ?? ''

test('the job queue is the first example of docs/EMBEDDED.md', () => {
  expect(textOf('js')).toBe(`// jobs.mjs\n${examples(['EMBEDDED.md']).get('jobs.mjs')?.trim()}`)
})

test('the commands write and read a record, and the admin port responds as shown', async () => {
  const broker = await startBroker({ memory: true, config: { 'group.initial.rebalance.delay.ms': 0 } })
  onTestFinished(() => broker.stop())
  const commands = blocks.flatMap(({ text }) => [...text.matchAll(/^(?:echo (\w+) \| )?npx \S+ streambus ([^#\n]+)/gm)])
  let output = ''
  for (const [, input, words = ''] of commands) {
    output = await printed([...words.trim().split(' '), '-b', broker.bootstrap], input)
  }
  expect(output).toBe('hello\n')

  const [metrics = '', probe = ''] = textOf('console').split(/^\$ /m).slice(1)
  const get = (step: string) => fetch(`${broker.adminUrl}${/:8080(\S+)/.exec(step)?.[1]}`)
  const [bucket = '', lag] = metrics.match(/^streambus_.*/gm) ?? []
  await expect.poll(async () => (await get(metrics)).text()).toContain(lag)
  expect(await (await get(metrics)).text()).toContain(bucket.replace(/\d+$/, ''))
  expect(await (await get(probe)).json()).toEqual(JSON.parse(probe.slice(probe.indexOf('\n'))))
})
