namespace MiniMilvus.Experiments.Tests;

public sealed class FeatureTableTests
{
    [Fact(Explicit = true)]
    public async Task Every_operation_of_the_features_benchmark_returns_the_right_answer()
    {
        Tools.RequireLinux();
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(Tools.Root, "benchmarks", "bin", own.Parent!.Name, own.Name, "MiniMilvus.Benchmarks.dll");

        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(10), "dotnet", [program, "features", "--sizes", "1000", "--rounds", "0"]);

        Assert.True(code == 0, output);
        Assert.Contains("+ check: gRPC: search top 10 ", output, StringComparison.Ordinal);
        Assert.Contains("+ check: REST: import CSV ", output, StringComparison.Ordinal);
        Assert.Contains("+ check: provider: hybrid top 10 ", output, StringComparison.Ordinal);
    }
}
