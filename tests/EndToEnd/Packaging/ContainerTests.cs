using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// The image's entry point, with its folders elsewhere: as Milvus's images are started, Aspire's integration among others, and as ours was
/// before.
/// </summary>
public sealed class ContainerTests
{
    private static readonly string[] s_ports = ["--listen", "127.0.0.1", "--grpc-port", "0", "--http-port", "0"];

    [Fact]
    public async Task It_takes_Milvuss_command_line_settings_and_volume()
    {
        using var files = new CertificateFolder();
        using var folder = new DataFolder();
        var volume = Directory.CreateDirectory(Path.Combine(folder.Path, "var/lib/milvus")).FullName;
        var mounts = Path.Combine(folder.Path, "mounts");
        await File.WriteAllTextAsync(mounts, $"/dev/vda {volume} ext4 rw 0 0\n");
        await using var server = await StartAsync(
            folder.Path,
            [$"MINIMILVUS_MOUNTS={mounts}", "COMMON_STORAGETYPE=local", "ETCD_USE_EMBED=true", "ETCD_DATA_DIR=/var/lib/milvus/etcd",
                "COMMON_SECURITY_AUTHORIZATIONENABLED=true", "COMMON_SECURITY_DEFAULTROOTPASSWORD=of Aspire",
                "COMMON_SECURITY_TLSMODE=1", $"TLS_SERVERPEMPATH={files.Server}", $"TLS_SERVERKEYPATH={files.ServerKey}"],
            ["milvus", "run", "standalone"]);
        using (var channel = TlsChannel.Open(server.GrpcAddress, files.Authority))
        using (var client = new MilvusClient(channel, "root", "of Aspire"))
        {
            await client.CreateCollectionAsync(
                "kept", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        }

        Assert.NotEmpty(Directory.GetFileSystemEntries(Path.Combine(folder.Path, "var/lib/milvus")));
        Assert.Equal(0, await server.StopAsync());
    }

    [Fact]
    public async Task Data_never_goes_where_nothing_is_mounted()
    {
        using var folder = new DataFolder();
        Directory.CreateDirectory(Path.Combine(folder.Path, "data"));
        Directory.CreateDirectory(Path.Combine(folder.Path, "var/lib/milvus"));
        await using var server = await StartAsync(folder.Path, [], ["milvus", "run", "standalone"]);
        Assert.NotEmpty(Directory.GetFileSystemEntries(Path.Combine(folder.Path, "data")));
        Assert.Empty(Directory.GetFileSystemEntries(Path.Combine(folder.Path, "var/lib/milvus")));
        Assert.Equal(0, await server.StopAsync());
    }

    [Fact]
    public async Task Data_in_the_old_volume_still_opens_either_way()
    {
        using var folder = new DataFolder();
        Directory.CreateDirectory(Path.Combine(folder.Path, "data"));
        await using (var server = await StartAsync(folder.Path, [], []))
        {
            using var client = server.Connect();
            await client.CreateCollectionAsync(
                "kept", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
            Assert.Equal(0, await server.StopAsync());
        }

        await using var again = await StartAsync(folder.Path, [], ["milvus", "run", "standalone"]);
        using var second = again.Connect();
        Assert.True(await second.HasCollectionAsync("kept"));
    }

    [Theory]
    [InlineData("Everybody", "milvus run standalone", "")]
    [InlineData("Everybody true", "milvus run standalone", "COMMON_SECURITY_AUTHORIZATIONENABLED=true")]
    [InlineData("", "", "")]
    public async Task Only_Milvuss_command_supplies_a_default_for_the_login(string expected, string command, string variable)
    {
        using var folder = new DataFolder();
        await File.WriteAllTextAsync(Path.Combine(folder.Path, "minimilvus"),
            "#!/bin/sh\necho $MINIMILVUS__Common__Security__DefaultAccess $MINIMILVUS__Common__Security__AuthorizationEnabled\n");

        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(1),
            "sh",
            ["-c", $"chmod +x minimilvus && {variable} MINIMILVUS_APP=. \"$0\" {command}", $"{Tools.Root}/docker-entrypoint.sh"],
            folder.Path);

        Assert.Equal((0, expected), (code, output.Trim()));
    }

    private static Task<ServerProcess> StartAsync(string root, string[] environment, string[] arguments) => ServerProcess.StartAsync(
        ["env", $"MINIMILVUS_ROOT={root}", $"MINIMILVUS_APP={Path.GetDirectoryName(ServerProcess.Executable)}", .. environment,
            Path.Combine(Tools.Root, "docker-entrypoint.sh"), .. arguments, .. s_ports]);
}
