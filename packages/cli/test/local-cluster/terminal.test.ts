import { loadConfig } from '@streambus/broker/config'
import { expect, test } from 'vitest'
import { ClusterTerminal } from '../../src/local-cluster/terminal.ts'

/** Whether the terminal prints each of these warnings. */
async function printed(
  event: string,
  lines: readonly (readonly [broker: number, second: number])[]
): Promise<boolean[]> {
  const terminal = new ClusterTerminal(await loadConfig({ flags: {} }), { isColoured: false })
  return lines.map(([broker, second]) => {
    const timestamp = new Date(second * 1000).toISOString()
    return terminal.format(JSON.stringify({ level: 'warn', timestamp, broker_id: broker, event, message: 'm' })) !== ''
  })
}

test.each(['broker_fenced', 'incident_opened'])(
  '%s, which every broker logs, is printed once each time',
  async event => {
    const lines = [
      [1, 0],
      [3, 1],
      [1, 5],
      [3, 5],
      [3, 60],
      [1, 61]
    ] as const
    expect(await printed(event, lines)).toEqual([true, false, true, false, true, false])
  }
)

test("a broker's own warning is printed, although another broker has the same one", async () => {
  expect(
    await printed('slow_request', [
      [1, 0],
      [3, 0]
    ])
  ).toEqual([true, true])
})
