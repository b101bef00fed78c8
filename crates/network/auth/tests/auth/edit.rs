//! Adding entries to the text of a file.

use flamestore_auth::{AccessRole, NewCredential, NewSecret, TenantScope};

use crate::support::tenants;

fn secret() -> NewSecret {
    NewSecret { sha256: "new".into(), expires: None }
}

fn credential(name: &str) -> NewCredential {
    let tenants = Some(TenantScope::Only(tenants(&["*", "b"])));
    NewCredential { name: name.into(), roles: vec![AccessRole::Reader], tenants, secret: secret() }
}

/// Checks each case with both kinds of line ends. `§` marks the place of the inserted text.
fn check(cases: &[(&str, &str)], edit: impl Fn(&str) -> String) {
    for (marked, inserted) in cases {
        let (before, after) = (marked.replace('§', ""), marked.replace('§', inserted));
        assert_eq!(edit(&before), after);
        if before.contains('\n') {
            assert_eq!(edit(&before.replace('\n', "\r\n")), after.replace('\n', "\r\n"));
        }
    }
}

#[test]
fn a_credential_is_appended_in_the_style_of_the_file() {
    let flat = "- name: b\n  roles: [reader]\n  tenants: [\"*\", b]\n  secrets:\n    - { sha256: \"new\" }\n";
    let block: &str = &flat.lines().map(|line| format!("  {line}\n")).collect::<String>();
    let inline = ", { name: b, roles: [reader], tenants: [\"*\", b], secrets: [{ sha256: \"new\" }] }";
    let add = |text: &str| credential("b").add_to(text).unwrap();
    check(
        &[
            ("§", &format!("credentials:\n{block}")),
            ("# none yet\nanonymous: {roles: [monitor]}§", &format!("\ncredentials:\n{block}")),
            ("credentials: # ours\n§anonymous: {roles: [monitor]}\n", block),
            ("credentials:\n  - name: a # [x]\n    # why\n    roles: [admin]\n§\n# others\nissuers: []\n", block),
            ("credentials:\n- {name: a, roles: [admin]}\n§", flat),
            ("credentials:\n  -\n    name: a\n    roles:\n    - admin\n§", block),
            ("{\"credentials\": [\n {\"name\": \"a\", \"roles\": [\"admin\"]}§]}\n", inline),
        ],
        add,
    );
    assert_eq!(add("credentials: [] # ours\n"), format!("credentials: # ours\n{block}"));
}

#[test]
fn a_secret_is_appended_to_its_credential() {
    let other = "  - {name: z, roles: [admin], secrets: [{file: z}]}\n";
    let file =
        |rest: &str| format!("credentials:\n{other}  - name: a\n    roles: [admin]\n{rest}{}", other.replace('z', "y"));
    check(
        &[
            (
                &file("    secrets:\n      - file: x # old\n        expires: 2027-01-01\n§"),
                "      - { sha256: \"new\" }\n",
            ),
            (&file("    secrets: [{file: x}§] # [old]\n"), ", { sha256: \"new\" }"),
            (&file("    secrets: [§]\n"), "{ sha256: \"new\" }"),
        ],
        |text| secret().add_to(text, "a").unwrap(),
    );
}

#[test]
fn an_edit_with_another_meaning_is_refused() {
    let text = "credentials:
  - {name: a, roles: [reader], tenants: [a], secrets: &shared [{bcrypt: x}]}
  - {name: b, roles: [admin], tenants: [a], secrets: *shared}
";
    for (result, expected) in [
        (secret().add_to(text, "a"), "the layout of the file is not supported"),
        (secret().add_to(text, "c"), "the file has no credential c"),
        (credential("a").add_to(text), "the credential a exists"),
        (credential("c: d").add_to(text), "the name of a credential"),
        (NewCredential { tenants: None, ..credential("c") }.add_to(text), "the other credentials have tenants"),
        (credential("c").add_to("server: {}"), "unknown key `server`"),
    ] {
        let error = result.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
