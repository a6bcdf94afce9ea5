// Runs log shippers with the settings that docs/HTTP.md lists, on a backlog that fills their default batches.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { eventually } from '../../../../tools/wait.ts'
import { Program } from '../../../support/program.ts'
import { findProgram, logTo, type Stage, startBroker } from '../stage.ts'
import { SHIPPERS, type Shipper } from './shipper-configs.ts'

const SHIP_MS_MAX = 90_000
const POLL_MS = 1000
const LINE_NUMBER = /line-(\d+)-größer/g

export async function shippers(stage: Stage): Promise<void> {
  const broker = await startBroker(stage, Object.fromEntries(SHIPPERS.map(({ name }) => [name, { partitions: 3 }])))
  for (const shipper of SHIPPERS) {
    const { name, lineCount, isBatchOneRecord = false } = shipper
    const executable = findProgram(shipper.program)
    if (executable === null) {
      console.log(`SKIPPED the shipper ${name}: ${shipper.program} is not installed`)
      continue
    }
    const url = new URL(`/topics/${name}`, await startFailingProxy(stage, broker.httpUrl))
    const program = start(stage, shipper, executable, url)
    const shippedLines = async (): Promise<number[][]> => {
      const records = await broker.records(name, { as: 'buffer' })
      return records.map(({ value }) => Array.from(String(value).matchAll(LINE_NUMBER), match => Number(match[1])))
    }
    await eventually(
      async () => {
        program.checkRunning()
        const count = (await shippedLines()).flat().length
        assert.ok(
          count >= lineCount,
          `${name} has stored ${count} of ${lineCount} lines: ${program.output.slice(-1000)}`
        )
      },
      SHIP_MS_MAX,
      POLL_MS
    )
    // A shipper that has misread a response may send its batch again when it stops.
    await program.kill('SIGTERM')
    const records = await shippedLines()
    const isComplete = records
      .flat()
      .sort((a, b) => a - b)
      .every((line, index) => line === index)
    assert.ok(isComplete, `${name} has lost or repeated a line`)
    assert.ok(isBatchOneRecord || records.every(lines => lines.length === 1), `a record of ${name} is not one line`)
    console.log(`${name} has stored ${lineCount} lines in ${records.length} records`)
  }
}

/** Rejects the first requests as an overloaded or unavailable gateway does, and forwards the rest. */
async function startFailingProxy({ cleanup }: Stage, target: string): Promise<string> {
  const failures = [429, 503]
  const server = http.createServer((request, response) => {
    const { method, url, headers } = request
    const status = failures.shift()
    if (status !== undefined)
      return void request.resume().on('end', () => response.writeHead(status, { 'Retry-After': 1 }).end())
    const forwarded = http.request(target + url, { method, headers }, result => {
      result.pipe(response.writeHead(result.statusCode as number, result.headers))
    })
    request.pipe(forwarded.on('error', () => response.destroy()))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  cleanup.add('proxy', () => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function start(stage: Stage, { name, lineCount, config, args }: Shipper, executable: string, url: URL): Program {
  const directory = path.join(stage.directory, name)
  const [input, configFile] = [path.join(directory, 'input.log'), path.join(directory, 'config')]
  fs.mkdirSync(directory)
  const lines = Array.from({ length: lineCount }, (_, index) => `line-${index}-größer "a\\b" ${'x'.repeat(200)}\n`)
  fs.writeFileSync(input, lines.join(''))
  fs.writeFileSync(configFile, config({ input, url, directory }))
  return new Program([executable, ...args(configFile, directory)], {
    name,
    cleanup: stage.cleanup,
    env: { PATH: process.env['PATH'], HOME: directory, LANG: 'C.UTF-8' },
    onOutput: logTo(stage, name)
  })
}
