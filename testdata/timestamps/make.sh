#!/usr/bin/env bash
# Makes a time authority with OpenSSL in a folder, and the responses of which some are kept beside this script: make.sh FOLDER
set -euo pipefail
mkdir -p "$1" && cd "$1"

certificate() { # name, then arguments for `openssl req`
    openssl req -config /dev/null -x509 -nodes -days 30 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}"
}
curve=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
issuer=(-addext "basicConstraints=critical,CA:TRUE")
signer=(-CA middle.pem -CAkey middle.key -addext basicConstraints=CA:FALSE)
purpose=(-addext "extendedKeyUsage=critical,timeStamping")
certificate root "${curve[@]}" "${issuer[@]}"
certificate middle "${curve[@]}" "${issuer[@]}" -CA root.pem -CAkey root.key
certificate rsa -newkey rsa:2048 "${signer[@]}" "${purpose[@]}"
certificate ecdsa "${curve[@]}" "${signer[@]}" "${purpose[@]}"
certificate no-purpose "${curve[@]}" "${signer[@]}"
openssl x509 -in ecdsa.pem -outform DER -out ecdsa.der

cat >tsa.cnf <<END
[tsa]
default_tsa = tsa
serial = serial
signer_cert = rsa.pem
signer_key = rsa.key
signer_digest = sha512
certs = middle.pem
default_policy = 1.2.3.4
digests = sha256
clock_precision_digits = 3
END
echo stamped | openssl ts -query -sha256 -cert -no_nonce -out request.tsq
echo stamped | openssl ts -query -sha1 -out sha1.tsq
openssl ts -reply -config tsa.cnf -queryfile request.tsq -out rsa.tsr
openssl ts -reply -config tsa.cnf -queryfile request.tsq -out ecdsa.tsr -signer ecdsa.pem -inkey ecdsa.key -sha256
openssl ts -reply -config tsa.cnf -queryfile sha1.tsq -out refused.tsr

# `openssl ts` would not sign with a certificate that is not for timestamps.
openssl ts -reply -in rsa.tsr -token_out | openssl cms -verify -noverify -inform DER -out info.der
openssl cms -sign -binary -nodetach -in info.der -econtent_type id-smime-ct-TSTInfo -outform DER -out token.der \
    -signer no-purpose.pem -inkey no-purpose.key -certfile middle.pem
openssl ts -reply -token_in -in token.der -out no-purpose.tsr
