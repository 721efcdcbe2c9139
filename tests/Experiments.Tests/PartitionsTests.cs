using System.Xml.Linq;
using MiniMilvus.Core.Errors;
using MiniMilvus.Recovery;

namespace MiniMilvus.Experiments.Tests;

public sealed class PartitionsTests
{
    [Fact]
    public void Matrix_shows_the_worst_repeat_and_marks_an_outage_that_lasted_until_the_repair()
    {
        Sample[] samples =
        [
            Of(1, "datanode:minio silent", "flush_gap_ms", 80_400), Of(1, "datanode:minio silent", "flush_stalled", 1),
            Of(1, "proxy:querynode silent", "read_gap_ms", 2_000), Of(2, "proxy:querynode silent", "read_gap_ms", 6_500),
        ];

        var figure = Assert.Single(new Partitions().Plot(samples));

        var texts = XElement.Parse(FigureSvg.Render(figure, [])).Elements().Select(e => e.Value).Where(text => text.Length > 0);
        Assert.EndsWith(
            "no fault|proxy → querynode|datanode → minio|silent|write|–|–|–|read|–|6.5|–|flush|–|–|>80", string.Join('|', texts));
        Assert.Equal("quorum: in 1 of 2 cuts, no outage exceeded 15 s. The others: datanode:minio silent.", figure.Finding);

        static Sample Of(int repeat, string series, string metric, double value) =>
            new("partitions", new(Backends.Quorum), repeat, series, 0, metric, value);
    }

    [Theory]
    [InlineData("--links", "proxy:etcd")]
    [InlineData("--cuts", "slow")]
    [InlineData("--hold", "0")]
    [InlineData("--hold", "5,10")]
    public async Task Invalid_option_is_rejected_before_a_cluster_starts(string option, string value)
    {
        var options = new RunOptions([new Partitions()], Partitions.OwnOptions);
        var command = new System.CommandLine.Command("recovery") { new System.CommandLine.Option<string>("--output") };
        options.All.ToList().ForEach(command.Options.Add);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() =>
            options.ReadAsync(command.Parse(["--output", "out", "--partitions", option, value]), Partitions.Validate, default));

        Assert.StartsWith($"{option}: expected", error.Message);
    }
}
