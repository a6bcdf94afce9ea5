// Sends and reads events with the CloudEvents SDK for JavaScript. ../cloud-events.ts describes the arguments.
import { json } from 'node:stream/consumers'
import { CloudEvent, emitterFor, httpTransport, Kafka } from 'cloudevents'

const [action, url, mode] = process.argv.slice(2)
for (const item of await json(process.stdin)) {
  if (action === 'send') {
    const { body } = await emitterFor(httpTransport(url), { mode })(new CloudEvent(item))
    if (JSON.parse(body).error !== undefined) throw new Error(body)
  } else console.log(JSON.stringify(Kafka.toEvent({ ...item, value: Buffer.from(item.value, 'base64').toString() })))
}
