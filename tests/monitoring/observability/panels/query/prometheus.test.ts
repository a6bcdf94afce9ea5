import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { prometheusAt } from './prometheus.ts'

const RANGE = { fromMs: 0, toMs: 600_000, stepMs: 60_000 }

const requests: string[] = []
/** The next response body. */
let body: unknown
const server = http.createServer((request, response) => {
  requests.push(decodeURIComponent(request.url ?? '').replaceAll('+', ' '))
  response.end(JSON.stringify(body))
})
let url = ''

beforeAll(async () => {
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})
afterAll(() => void server.close())

function success(resultType: string, result: unknown): unknown {
  return { status: 'success', data: { resultType, result } }
}

test('a range', async () => {
  body = success('matrix', [
    {
      metric: { __name__: 'x', api: 'Fetch' },
      values: [
        [1, '2'],
        [2, '+Inf'],
        [3, 'NaN']
      ]
    }
  ])
  const queryResult = await prometheusAt(url).range('x[5m]', RANGE)
  expect(queryResult.series).toEqual([
    {
      labels: { api: 'Fetch' },
      points: [
        [1000, 2],
        [2000, Number.POSITIVE_INFINITY],
        [3000, Number.NaN]
      ]
    }
  ])
  expect(requests.at(-1)).toBe('/api/v1/query_range?query=x[5m]&start=0&end=600&step=60')
})

test('an instant query, as a vector and as a scalar', async () => {
  body = success('vector', [{ metric: { api: 'Fetch' }, value: [1, '-Inf'] }])
  expect((await prometheusAt(url).instant('x', RANGE)).series[0]?.points).toEqual([[1000, Number.NEGATIVE_INFINITY]])
  body = success('scalar', [1, '7'])
  expect((await prometheusAt(url).instant('time()', RANGE)).series).toEqual([{ labels: {}, points: [[1000, 7]] }])
})

test('values of a label', async () => {
  body = { status: 'success', data: ['a', 'b'] }
  expect(await prometheusAt(url).labelValues('up{job="x"}', 'instance')).toEqual(['a', 'b'])
  expect(requests.at(-1)).toBe('/api/v1/label/instance/values?match[]=up{job="x"}')
})

test('an error response rejects with its message', async () => {
  body = { status: 'error', error: 'parse error: unexpected end' }
  await expect(prometheusAt(url).instant('sum(', RANGE)).rejects.toThrow('parse error: unexpected end')
})
