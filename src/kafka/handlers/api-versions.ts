import { API_VERSIONS } from '../protocol/apis.js';
import { KAFKA_ERROR } from '../protocol/error-codes.js';
import { serve, type ApiHandler } from './handler.js';

/** Valid format of a client's software name and software version, as defined by Kafka. */
const SOFTWARE_PATTERN = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;

/** Creates the ApiVersions handler, which lists the supported APIs and their version ranges. */
export function apiVersions(served: () => readonly ApiHandler[]): ApiHandler {
  return serve(API_VERSIONS, ({ clientSoftwareName: name, clientSoftwareVersion }, context) => {
    const apiKeys = served().map(({ api: { key, versions } }) => ({
      apiKey: key,
      minVersion: versions[0],
      maxVersion: versions[1],
    }));
    const { version: asked, connection } = context;
    if (asked > API_VERSIONS.versions[1]) return { errorCode: KAFKA_ERROR.UNSUPPORTED_VERSION, apiKeys };
    const isValidSoftware = SOFTWARE_PATTERN.test(name) && SOFTWARE_PATTERN.test(clientSoftwareVersion);
    if (asked >= API_VERSIONS.flexible && !isValidSoftware)
      return { errorCode: KAFKA_ERROR.INVALID_REQUEST, apiKeys: [] };
    connection.software = { name, version: clientSoftwareVersion };
    return { errorCode: KAFKA_ERROR.NONE, apiKeys };
  });
}
