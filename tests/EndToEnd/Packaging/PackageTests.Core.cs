using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

public sealed partial class PackageTests
{
    private const string CorePackage = "MiniMilvus.Embedded.Core";

    /// <summary>The steps of CoreProgram.cs that need a package.</summary>
    private static readonly (string Step, string Package)[] s_optional =
    [
        ("geometry", "Geometry"), ("added-geometry", "Geometry"), ("english", "Languages"), ("chinese", "Languages"), ("icu", "Languages"),
        ("stop", "Languages"), ("asciifolding", "Languages"), ("parquet", "Parquet"), ("s3", "S3"), ("etcd", "Etcd"),
    ];

    [Fact(Explicit = true)]
    public Task Core_package_is_small_searches_without_ASP_NET_and_names_each_missing_package()
    {
        Tools.Require("etcd");
        return CheckCoreAsync(isTrimmed: false);
    }

    [Fact(Explicit = true)]
    public Task Trimmed_program_on_the_core_package_detects_its_optional_packages()
    {
        Tools.Require("etcd");
        return CheckCoreAsync(isTrimmed: true);
    }

    [Fact(Explicit = true)]
    public async Task Native_program_on_the_core_package_searches_without_the_optional_packages()
    {
        Tools.Require("gcc");
        using var folder = new DataFolder();
        var optional = s_optional.Where(o => o.Step is not ("s3" or "etcd")).ToList();
        var program = await PublishCoreAsync(folder, "native", "PublishAot=true;DebugType=none");

        var results = await RunStepsAsync(folder, program, ["write", "search", .. optional.Select(o => o.Step)]);

        Assert.Equal("vector 2, text 1, hybrid 1 2", results["search"]);
        Assert.All(optional, o => AssertMissing(o.Package, results[o.Step]));
    }

    private async Task CheckCoreAsync(bool isTrimmed)
    {
        using var folder = new DataFolder();
        await using var bucket = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        await using var services = new ZeroDiskServices(folder.Data, bucket);
        services.Start();
        await File.WriteAllLinesAsync(Path.Combine(folder.Path, "etcd.settings"), ["MetaType=Etcd", $"Etcd:Endpoints={services.Etcd}"]);
        await File.WriteAllLinesAsync(Path.Combine(folder.Path, "s3.settings"),
        [
            "StorageType=Remote", $"Minio:Address={bucket.Endpoint}", $"Minio:BucketName={FakeS3.Bucket}",
            $"Minio:AccessKeyId={FakeS3.AccessKey}", $"Minio:SecretAccessKey={FakeS3.SecretKey}",
        ]);
        var steps = s_optional.Select(o => o.Step).ToArray();
        var core = await PublishCoreAsync(folder, "core", $"PublishTrimmed={isTrimmed}");
        var extended = await PublishCoreAsync(
            folder, "extended", $"PublishTrimmed={isTrimmed}", s_optional.Select(o => $"MiniMilvus.Embedded.{o.Package}").Distinct());
        Assert.InRange(BytesIn(core), 1, isTrimmed ? 50_000_000 : 20_000_000); // A trimmed program includes the runtime.
        Assert.DoesNotContain(
            "AspNetCore", await File.ReadAllTextAsync(Path.Combine(core, "Sample.runtimeconfig.json")), StringComparison.Ordinal);

        var results = await RunStepsAsync(folder, core, ["write", "search", "provider", .. steps, "open:added-geometry", "open:english"]);
        Assert.Equal(("vector 2, text 1, hybrid 1 2", "fox"), (results["search"], results["provider"]));
        Assert.All(s_optional, o => AssertMissing(o.Package, results[o.Step]));
        Assert.Equal(("opened", "opened"), (results["open:added-geometry"], results["open:english"])); // Nothing was stored.

        results = await RunStepsAsync(folder, extended, ["search", .. steps]);
        Assert.Equal("vector 2, text 1, hybrid 1 2", results["search"]);
        Assert.All(steps.Except(["parquet"]), step => Assert.Equal("1", results[step]));
        Assert.Contains("absent.parquet", results["parquet"], StringComparison.Ordinal);
        Assert.DoesNotContain(results.Values, result => result.Contains("needs the package", StringComparison.Ordinal));

        results = await RunStepsAsync(folder, core, "open:geometry", "open:chinese");
        AssertMissing("Geometry", results["open:geometry"]);
        AssertMissing("Languages", results["open:chinese"]);
    }

    /// <returns>The program's folder.</returns>
    private async Task<string> PublishCoreAsync(DataFolder folder, string name, string properties, params IEnumerable<string> packages)
    {
        var sample = Directory.CreateDirectory(Path.Combine(folder.Path, name)).FullName;
        File.Copy(Path.Combine(Tools.Root, "tests/EndToEnd/Packaging/CoreProgram.cs"), Path.Combine(sample, "Program.cs"));
        await File.WriteAllTextAsync(
            Path.Combine(sample, "Sample.csproj"),
            Project(Path.Combine(folder.Path, "cache"), [CorePackage, "MiniMilvus.VectorData", .. packages]));
        await PackageFolder.DotnetAsync(sample, "publish", "-o", "out", "-v", "quiet", $"-p:{properties}");
        return Path.Combine(sample, "out");
    }

    private static async Task<Dictionary<string, string>> RunStepsAsync(DataFolder folder, string program, params string[] steps)
    {
        var (code, output) = await Tools.RunAsync(TimeSpan.FromMinutes(4), Path.Combine(program, "Sample"), steps, folder.Path);
        Assert.True(code == 0, output);
        return output.Trim().Split('\n').Select(line => line.Split(" = ", 2)).ToDictionary(parts => parts[0], parts => parts[1]);
    }

    private static void AssertMissing(string package, string result) =>
        Assert.Contains($"needs the package MiniMilvus.Embedded.{package};", result, StringComparison.Ordinal);

    private static long BytesIn(string folder) => new DirectoryInfo(folder).GetFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);
}
