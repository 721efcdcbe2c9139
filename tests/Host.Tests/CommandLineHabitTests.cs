using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Tests;

public sealed class CommandLineHabitTests
{
    [Theory]
    [InlineData("MemoryBytesMax", "4GiB", "4294967296")]
    [InlineData("MemoryBytesMax", "1.5 gib", "1610612736")]
    [InlineData("MemoryBytesMax", "512Mi", "536870912")]
    [InlineData("MemoryBytesMax", "0x4000000B", "1073741835")]
    [InlineData("DataCoord:Segment:MaxSize", "500MB", "500000000")]
    [InlineData("QueryNode:ResultBytesMax", "64KiB", "65536")]
    [InlineData("Proxy:ReadTimeout", "30s", "00:00:30")]
    [InlineData("Proxy:ReadTimeout", "1m30s250ms", "00:01:30.2500000")]
    [InlineData("QueryNode:SegmentIdleTimeout", "1.5d", "1.12:00:00")]
    public void Sizes_and_durations_take_units(string key, string text, string expected) =>
        Assert.Equal(expected, Settings.Of([new(key, text)], "test").Effective.Single(s => s.Key == key).Value);

    [Theory]
    [InlineData("MemoryBytesMax", "4G")]
    [InlineData("MemoryBytesMax", "1,5GiB")]
    [InlineData("MemoryBytesMax", "-1GiB")]
    [InlineData("MemoryBytesMax", "99999999999999999999TiB")]
    [InlineData("QueryNode:ResultBytesMax", "4GiB")]
    [InlineData("GrpcPort", "1KiB")]
    [InlineData("Proxy:ReadTimeout", "1M")]
    [InlineData("Proxy:ReadTimeout", "1m30")]
    public void Ambiguous_or_excessive_quantity_is_rejected(string key, string text) => Assert.EndsWith(
        $"found '{text}'", Assert.Throws<MiniMilvusException>(() => Settings.Of([new(key, text)], "test")).Message);

    [Fact]
    public void Every_help_page_has_an_example_that_parses()
    {
        Assert.All(Paths(CommandLine.ParseForHelp([]).CommandResult.Command, []), path =>
        {
            var page = CommandLine.ParseForHelp(path).CommandResult.Command.Description!;
            var example = page.Split("Example: minimilvus ")[1].Split(' ');
            Assert.Empty(CommandLine.ParseForHelp(CommandLine.TakeSettings(example).Others).Errors);
        });

        static IEnumerable<string[]> Paths(Command command, string[] path) =>
            command.Subcommands.SelectMany(inner => Paths(inner, [.. path, inner.Name])).Append(path);
    }

    [Fact]
    public void Help_hides_options_that_do_not_apply_and_old_spellings_still_parse()
    {
        using var page = new StringWriter();
        CommandLine.ParseForHelp(["restore", "--help"]).Invoke(new() { Output = page });
        Assert.Contains("--address", page.ToString());
        Assert.DoesNotContain("--roles", page.ToString());

        var old = CommandLine.ParseForHelp(["restore", "--from", "b", "--to", "host:1", "--grpc-port", "1"]);
        Assert.Empty(old.Errors);
        Assert.Equal("host:1", old.GetValue<string>("--address"));
    }
}
