import { expect, test } from 'vitest'
import { canonicalStoreUrl } from '../../src/open-store.ts'
import { bucketAddress } from '../../src/stores/s3-client.ts'

test.each([
  ['S3://bucket/', 's3://bucket'],
  ['s3://bucket//a/b/?region=r&endpoint=http%3A%2F%2FHost:80/', 's3://bucket/a/b?endpoint=http://host&region=r'],
  ['s3://bucket/a+%62', 's3://bucket/a%2Bb'],
  ['file:///C:/a b/', 'file:///C:/a%20b']
])('%s is spelled %s', (given, canonical) => {
  expect([canonicalStoreUrl(given), canonicalStoreUrl(canonical)]).toEqual([canonical, canonical])
})

test.each([
  ['s3://key:hunter@bucket/a', 'must not contain credentials'],
  ['s3://key:hun/ter@bucket/a', 'must not contain credentials'],
  ['s3://bucket/a?secret=hunter', 'only the parameters endpoint and region'],
  ['s3://bucket/a?endpoint=http://key:hunter%40host', 'must not contain credentials'],
  ['s3://bucket/a?endpoint=host:9000', 'https://host:port'],
  ['s3://bucket/a/../b', 'invalid prefix'],
  ['file:///C:/a?hunter', 'takes no parameters'],
  ['gs://hunter', 'is not supported']
])('%s is rejected without being repeated', (url, problem) => {
  expect(() => canonicalStoreUrl(url)).toThrow(problem)
  expect(() => canonicalStoreUrl(url)).not.toThrow('hun')
})

test('a bucket with dots or at a custom endpoint is addressed in path style', () => {
  const addresses = [
    bucketAddress('logs', 'eu-west-1'),
    bucketAddress('a.b', 'cn-north-1'),
    bucketAddress('logs', 'auto', new URL('http://host:9000/s3/'))
  ]
  expect(addresses.map(({ endpoint, path }) => `${endpoint.origin}${path}`)).toEqual([
    'https://logs.s3.eu-west-1.amazonaws.com',
    'https://s3.cn-north-1.amazonaws.com.cn/a.b',
    'http://host:9000/s3/logs'
  ])
})
