//! The algorithms with which a JWT can be signed.

use ring::signature::{self, RsaParameters, VerificationAlgorithm};

/// The supported values of `alg`. `none` and those with a shared secret are absent on purpose.
static ALGORITHMS: [(&str, Scheme); 10] = [
    ("RS256", Scheme::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256)),
    ("RS384", Scheme::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384)),
    ("RS512", Scheme::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512)),
    ("PS256", Scheme::Rsa(&signature::RSA_PSS_2048_8192_SHA256)),
    ("PS384", Scheme::Rsa(&signature::RSA_PSS_2048_8192_SHA384)),
    ("PS512", Scheme::Rsa(&signature::RSA_PSS_2048_8192_SHA512)),
    ("ES256", Scheme::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED)),
    ("ES384", Scheme::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED)),
    ("EdDSA", Scheme::Curve("Ed25519", &signature::ED25519)),
    ("Ed25519", Scheme::Curve("Ed25519", &signature::ED25519)),
];

pub(crate) enum Scheme {
    Rsa(&'static RsaParameters),
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

impl Scheme {
    pub(crate) fn of(algorithm: &str) -> Option<&'static Scheme> {
        ALGORITHMS.iter().find(|(name, _)| *name == algorithm).map(|(_, scheme)| scheme)
    }
}
