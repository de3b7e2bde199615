/** The subset of the `Broker` interface that `service/auth` may use. */

import type { Submitter } from '../../broker/metadata/submit.js';
import type { CallBroker } from '../call/call-broker.js';

export type AuthBroker = CallBroker & Submitter;
