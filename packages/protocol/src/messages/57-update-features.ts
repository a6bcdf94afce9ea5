// Tables of the UpdateFeatures request and response.
import { api, array, boolean, int8, int16, int32, type Message, message, string } from '../schema/index.ts'

/** Level 0 disables a feature. `upgradeType`: 1 upgrade, 2 safe downgrade, 3 unsafe downgrade. */
export const updateFeaturesRequest = message({
  name: 'UpdateFeaturesRequest',
  versions: '0-2',
  flexible: '0+',
  fields: [
    int32('timeoutMs', { fallback: 60_000 }),
    array('featureUpdates', [
      string('feature'),
      int16('maxVersionLevel'),
      boolean('allowDowngrade', { until: 0 }),
      int8('upgradeType', { since: 1, fallback: 1 })
    ]),
    boolean('validateOnly', { since: 1 })
  ]
})
export type UpdateFeaturesRequest = Message<typeof updateFeaturesRequest>

/** All features have changed, or none. */
export const updateFeaturesResponse = message({
  name: 'UpdateFeaturesResponse',
  versions: '0-2',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+' }),
    array('results', [string('feature'), int16('errorCode'), string('errorMessage', { nullable: '0+' })], {
      until: 1,
      ignorable: true
    })
  ]
})
export type UpdateFeaturesResponse = Message<typeof updateFeaturesResponse>

export const updateFeaturesApi = api({
  key: 57,
  name: 'UpdateFeatures',
  request: updateFeaturesRequest,
  response: updateFeaturesResponse
})
