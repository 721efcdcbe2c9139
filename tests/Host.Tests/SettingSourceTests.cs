using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

/// <summary>Where settings come from, and what is said of those that cannot be read.</summary>
public sealed class SettingSourceTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void A_setting_that_does_not_exist_is_refused_with_the_nearest_one_and_without_its_value()
    {
        var refused = Refuse("Minio:SecretAccesKey", "only the tests know");
        Assert.Equal(
            "setting Minio:SecretAccesKey: no such setting; did you mean 'Minio:SecretAccessKey'? (`minimilvus config` lists them all)",
            refused);
    }

    [Theory]
    [InlineData("Coordinator:ShardsMax")]
    [InlineData("QueryNode:GuaranteeAheadMax")]
    [InlineData("QueryNode:Address")]
    [InlineData("DataNode:WritesColdIndexes")]
    public void Value_that_the_server_derives_is_not_a_setting(string key) =>
        Assert.StartsWith($"setting {key}: no such setting", Refuse(key, "1"), StringComparison.Ordinal);

    [Theory]
    [InlineData("Listen")]
    [InlineData("RoleListen")]
    public void A_name_is_no_address_to_listen_on(string key) => Assert.Equal(
        $"setting {key} (command line): expected an IP address of this machine, such as 127.0.0.1, found 'localhost'",
        Refuse(key, "localhost"));

    [Theory]
    [InlineData("{ \"GrpcPort\": 1, ")]
    [InlineData("GrpcPort: 1")]
    [InlineData(null)]
    public void A_settings_file_that_cannot_be_read_is_named(string? content)
    {
        File.Delete(_file);
        if (content is not null)
        {
            File.WriteAllText(_file, content);
        }

        var refused = Assert.Throws<MiniMilvusException>(() => Settings.Load(new Dictionary<string, string?>(), _file));
        Assert.Equal(ErrorKind.Invalid, refused.Kind);
        var expected = $"settings file '{_file}': expected a JSON object of settings, found: ";
        Assert.StartsWith(expected, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_source_of_a_setting_names_the_file()
    {
        File.WriteAllText(_file, "{ \"GrpcPort\": 1 }");
        var port = Settings.Load(new Dictionary<string, string?>(), _file).Effective.Single(s => s.Key == "GrpcPort");
        Assert.Equal(Path.GetFileName(_file), port.Source);
    }

    [Theory]
    [InlineData("RoleSecret")]
    [InlineData("Minio:SecretAccessKey")]
    [InlineData("Etcd:Password")]
    [InlineData("Common:Security:DefaultRootPassword")]
    public void Secrets_are_not_shown(string key)
    {
        var shown = Settings.Load(new Dictionary<string, string?> { [key] = "only the tests know" }, null).Effective;
        Assert.Equal("***", shown.Single(s => s.Key == key).Value);
        Assert.DoesNotContain(shown, s => s.Value.Contains("only the tests know", StringComparison.Ordinal));
    }

    private static string Refuse(string key, string value) =>
        Assert.Throws<MiniMilvusException>(() => Settings.Load(new Dictionary<string, string?> { [key] = value }, null)).Message;
}
