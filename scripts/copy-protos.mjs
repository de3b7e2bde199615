// Copies third-party .proto files from their npm packages into third_party/. Bellwether's .proto files and users'
// own builds import them.
import { copyFileSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';

const FILES = {
  'google/rpc/error_details.proto': 'google-proto-files/google/rpc/error_details.proto',
  'google/rpc/status.proto': 'google-proto-files/google/rpc/status.proto',
  'grpc/health/v1/health.proto': 'grpc-health-check/proto/health/v1/health.proto',
  'grpc/reflection/v1/reflection.proto': '@grpc/reflection/build/proto/grpc/reflection/v1/reflection.proto',
  'grpc/reflection/v1alpha/reflection.proto':
    '@grpc/reflection/build/proto/grpc/reflection/v1alpha/reflection.proto',
};

for (const [name, source] of Object.entries(FILES)) {
  const target = join('third_party', name);
  mkdirSync(dirname(target), { recursive: true });
  copyFileSync(join('node_modules', source), target);
}
