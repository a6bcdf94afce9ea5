// Message schemas of DescribeMirrors (1030), which Kafka does not have.
import { api, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const describeMirrorsRequest = message({
  name: 'DescribeMirrorsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('name', { nullable: '0+', fallback: null })]
})
const describeMirrorsResponse = responseTo(describeMirrorsRequest, [...RESULT])
export type DescribeMirrorsRequest = Message<typeof describeMirrorsRequest>
export type DescribeMirrorsResponse = Message<typeof describeMirrorsResponse>

export const describeMirrorsApi = api(1030, describeMirrorsRequest, describeMirrorsResponse)
