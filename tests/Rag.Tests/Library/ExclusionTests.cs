using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class ExclusionTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("prod.env credentials credentials.json secrets.prod.yaml db-secret.yml terraform.tfstate.backup server.key", true)]
    [InlineData("client_secret_1.json token.json kubeconfig admin_accessKeys.csv env.production", true)]
    [InlineData("secrets.md credentials.py secretary.json tokens.json package.json env.example", false)]
    public void Credential_files_are_recognized_by_name(string names, bool isExcluded)
    {
        Array.ForEach(names.Split(' '), name => Write(name, "text"));
        Assert.Equal(
            names.Split(' ').Where(_ => isExcluded).Order(StringComparer.Ordinal),
            FolderScan.Find(_folder.Path).Where(f => f.SkippedBecause == SkippedFiles.Credentials).Select(f => f.Path));
    }

    [Theory]
    [InlineData("hosts.yml", "oauth_token: gho_", SkippedFiles.Credentials)]
    [InlineData("wg0.conf", "PrivateKey = ", SkippedFiles.Credentials)]
    [InlineData("project.json", @"{""private_key"": ""-----BEGIN PRIVATE KEY-----\n", SkippedFiles.PrivateKey)]
    [InlineData("note.md", "U2FsdGVkX1", SkippedFiles.Encrypted)]
    [InlineData("guide.md", "A token looks like gho_", null)]
    [InlineData("lock.json", "checksum: ", null)]
    public void Credentials_and_ciphertext_are_recognized_by_content(string name, string start, string? reason) =>
        Assert.Equal(reason, FileContent.Read(Write(name, start + new string('A', 40))).Exclusion);

    [Theory]
    [InlineData(@"\nXXXX\n", null)]
    [InlineData("\nXXXXXXXXXXXXXXXXXXXXXXXX\n", null)]
    [InlineData("\n...\n", null)]
    [InlineData("\r\n  MIIEvQIBADANBgkqhkiG9w0BAQEFAASC\r\n", SkippedFiles.PrivateKey)]
    [InlineData("\nProc-Type: 4,ENCRYPTED\n\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASC\n", SkippedFiles.PrivateKey)]
    public void Key_markers_exclude_a_file_only_if_they_enclose_key_data(string body, string? reason) => Assert.Equal(
        reason,
        FileContent.Read(Write("guide.md", $"-----BEGIN PRIVATE KEY-----{body}-----END PRIVATE KEY-----\nAuthentication")).Exclusion);

    [Theory]
    [InlineData("weights.bin", '\u0001', 65_536)]
    [InlineData("core", '\0', 65_536)]
    [InlineData("scan.pdf", '\u0001', 100_000)]
    [InlineData("text.bin", 'a', 100_000)]
    public void Only_the_start_of_a_binary_file_is_read(string name, char content, int bytesRead) =>
        Assert.Equal(bytesRead, FileContent.Read(Write(name, new string(content, 100_000))).Bytes.Count(b => b == content));

    private FoundFile Write(string name, string text)
    {
        var path = Path.Combine(Directory.CreateDirectory(_folder.Path).FullName, name);
        File.WriteAllText(path, text);
        return new(name, path);
    }
}
