import { apiVersionsApi, errorByCode } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'

const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }

test('v5 checks the cluster id and the node id that the client expects', async () => {
  const plane = await openDataPlane()
  const { clusterId, brokers } = plane.controller.image
  const [nodeId = -1] = brokers.keys()
  const send = (ids: { clusterId?: string; nodeId?: number }) => {
    const { body } = plane.inject(apiVersionsApi, 5, { ...SOFTWARE, ...ids })
    expect(body?.apiKeys.length === 0).toBe(body?.errorCode !== 0)
    return errorByCode(body?.errorCode ?? -1).name
  }
  expect(send({})).toBe('NONE')
  expect(send({ clusterId, nodeId })).toBe('NONE')
  expect(send({ clusterId: 'other', nodeId })).toBe('REBOOTSTRAP_REQUIRED')
  expect(send({ clusterId, nodeId: nodeId + 1 })).toBe('REBOOTSTRAP_REQUIRED')
  expect(send({ clusterId })).toBe('INVALID_REQUEST')
  expect(send({ nodeId })).toBe('INVALID_REQUEST')
})
