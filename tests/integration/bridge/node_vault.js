// node_vault: makes the usual calls of node-vault, and prints their results as JSON. clients_test.py runs it.
const connect = require('node-vault');

const refusal = (call) => call.then(() => null, (error) => [error.response.statusCode, error.message]);

async function main() {
    const vault = connect();
    const encrypted = (await vault.encryptData({name: 'k', plaintext: 'aGVsbG8='})).data;
    const rewrapped = (await vault.rewrapData({name: 'k', ciphertext: encrypted.ciphertext})).data;
    const decrypted = (await vault.decryptData({name: 'k', ciphertext: rewrapped.ciphertext, requestOptions: {timeout: 180000}})).data;
    const key = (await vault.transitReadKey({name: 'k'})).data;

    console.log(JSON.stringify({
        sealed: (await vault.health()).sealed,
        password: (await vault.read('secret/data/db')).data.data.password,
        plaintext: decrypted.plaintext,
        versions: [encrypted.key_version, key.latest_version],
        has_latest: key.latest_version in key.keys,
        lists: [await refusal(vault.list('secret/metadata')), await refusal(connect({noCustomHTTPVerbs: true}).list('secret/metadata/db'))],
    }));
}

main();
