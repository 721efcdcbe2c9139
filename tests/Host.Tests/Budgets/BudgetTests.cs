using System.Diagnostics;
using System.Reflection;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>Costs that do not depend on the machine's speed. Runs alone, because allocations are counted for the whole process.</summary>
[Collection(nameof(Costs))]
public sealed class BudgetTests(Costs costs, ITestOutputHelper output) : IClassFixture<Costs>
{
    /// <summary>Searches have 20 KB to spare: on a starved machine, more awaits suspend and periodic work enters every sample.</summary>
    [Theory]
    [InlineData("bytes allocated per vector search, growing", 68_000)]
    [InlineData("bytes allocated per filtered search, growing", 68_000)]
    [InlineData("bytes allocated per metadata search, growing", 72_000)]
    [InlineData("bytes allocated per text search, growing", 68_000)]
    [InlineData("bytes allocated per vector search, sealed", 64_000)]
    [InlineData("bytes allocated per filtered search, sealed", 64_000)]
    [InlineData("bytes allocated per metadata search, sealed", 72_000)]
    [InlineData("bytes allocated per text search, sealed", 64_000)]
    [InlineData("bytes allocated per hybrid search, growing", 210_000)]
    [InlineData("bytes allocated per hybrid search, sealed", 210_000)]
    [InlineData("bytes allocated per inserted row", 12_000)]
    [InlineData("bytes allocated per replayed row, folder", 6_800)]
    [InlineData("bytes allocated per replayed row, bucket", 3_400)]
    [InlineData("bytes read per replayed row, bucket", 2_000)]
    [InlineData("bucket PUTs per insert", 1)]
    [InlineData("bucket requests per insert", 3)] // The PUT, and two concurrent checks that the bucket has not gone back in time (D2).
    [InlineData("bucket requests per upsert", 3)]
    [InlineData("bucket requests per delete", 3)]
    [InlineData("bucket requests per strong search", 0)]
    [InlineData("bucket requests for the log per replay", 40)]
    [InlineData("bucket requests in a row from a crash to the first write", 48)] // Includes what a start loads before it is ready.
    [InlineData("bucket PUTs for segments per flush", 11)]
    public void Cost_is_within_its_budget(string cost, long budget)
    {
        Assert.SkipWhen(IsDebugBuild, "a Debug build allocates for every async call");
        output.WriteLine($"{cost}: {costs[cost]} of {budget}");
        Assert.True(costs[cost] <= budget, $"{cost}: {costs[cost]} exceeds the budget of {budget}");
        Assert.True(2 * costs[cost] >= budget, $"{cost}: {costs[cost]} is below half of {budget}; lower the budget or fix the measurement");
    }

    [Theory]
    [InlineData("bytes read per replayed row, folder", 3_500)]
    public void Cost_that_the_kernel_counts_is_within_its_budget(string cost, long budget)
    {
        Tools.RequireLinux();
        Cost_is_within_its_budget(cost, budget);
    }

    private static bool IsDebugBuild => typeof(Costs).Assembly.GetCustomAttribute<DebuggableAttribute>()?.IsJITOptimizerDisabled == true;
}
