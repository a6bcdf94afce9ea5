// examples/shop as `npm run example` runs it, against a broker on free ports.
import { fileURLToPath } from 'node:url'
import { freePort, startBroker } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { type Cleanup, withCleanup } from '../../faults/durability/cleanup.ts'
import { printed } from '../../support/printed.ts'
import { Program } from '../../support/program.ts'

const MAIN = fileURLToPath(new URL('../../../examples/shop/main.js', import.meta.url))

function shop(bootstrap: string, cleanup: Cleanup, ...parts: string[]): Program {
  const command = [process.execPath, '--conditions=streambus-source', MAIN, ...parts]
  return new Program(command, { name: 'shop', cleanup, env: { ...process.env, BOOTSTRAP: bootstrap }, onOutput() {} })
}

test.skipIf(process.platform === 'win32')('bills orders, sends receipts, and resumes after Ctrl-C', () =>
  withCleanup(async cleanup => {
    const broker = await startBroker()
    cleanup.add('broker', () => broker.stop())
    const first = shop(broker.bootstrap, cleanup)
    await first.untilPrinted(/receipts: emailed ben the receipt for a lamp/)
    first.signal('SIGINT')
    expect(await first.completed()).toContain('billing: charged ben $30 (partition 0, offset 0)')
    expect(first.output).not.toContain('failed')

    const order = JSON.stringify({ customer: 'zoe', item: 'pen', price: 2 })
    await printed(['produce', 'shop-orders', '--partition', '0', '-b', broker.bootstrap], order)
    const second = shop(broker.bootstrap, cleanup, 'billing')
    await second.untilPrinted(/billing: charged zoe \$2/)
    second.signal('SIGINT')
    expect(await second.completed()).not.toMatch(/partition 0, offset 0|orders:|receipts:/)
  })
)

test('says what to run if there is no broker, and lists its parts', () =>
  withCleanup(async cleanup => {
    const bootstrap = `127.0.0.1:${await freePort()}`
    await expect(shop(bootstrap, cleanup).completed()).rejects.toThrow(/with 1.*No broker.*"npm start"/s)
    const mistyped = shop(bootstrap, cleanup, 'biling')
    await expect(mistyped.completed()).rejects.toThrow(/with 2.*orders \| billing \| receipts/s)
  }))
