#!/usr/bin/env bash
# Makes the responses in unusual/, all of which OpenSSL accepts: unusual.sh DIRECTORY
set -euo pipefail
mkdir -p "$1" && out=$(realpath "$1") && cd "$(mktemp -d)"
trap 'rm -rf "$PWD"' EXIT

certificate() { # name, then arguments for `openssl req`
    openssl req -config /dev/null -x509 -nodes -days 1 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}"
}
stamp() { # name, digest, then arguments for the signer's certificate
    certificate "$1" -CA middle.pem -CAkey middle.key -addext extendedKeyUsage=critical,timeStamping "${@:3}"
    openssl ts -reply -config tsa.cnf -queryfile request.tsq -signer "$1.pem" -inkey "$1.key" "-$2" -out "$out/$1.tsr" 2>/dev/null
    openssl ts -verify -queryfile request.tsq -in "$out/$1.tsr" -CAfile root.pem
}
curve=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
issuer=(-addext "basicConstraints=critical,CA:TRUE")
policies=(-addext "certificatePolicies=critical,0.4.0.2023.1.1")
certificate root "${curve[@]}" "${issuer[@]}"
certificate middle "${curve[@]}" "${policies[@]}" "${issuer[@]}" -CA root.pem -CAkey root.key
cp root.pem "$out"
printf '[tsa]\ndefault_tsa=tsa\nserial=serial\ncerts=middle.pem\ndefault_policy=1.2.3\ndigests=sha256\n' >tsa.cnf
echo stamped | openssl ts -query -sha256 -cert -no_nonce -out request.tsq

stamp policies sha256 "${curve[@]}" "${policies[@]}"
stamp brainpool sha256 -newkey ec -pkeyopt ec_paramgen_curve:brainpoolP256r1
stamp rsa-1024 sha256 -newkey rsa:1024
stamp sha1 sha1 "${curve[@]}"
stamp sha224-certificate sha256 "${curve[@]}" -sha224
stamp ca sha256 "${curve[@]}" "${issuer[@]}"
