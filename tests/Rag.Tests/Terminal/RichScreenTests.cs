using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Terminal;
using Spectre.Console;

namespace MiniMilvus.Rag.Tests.Terminal;

public sealed class RichScreenTests
{
    [Fact]
    public async Task Progress_is_shown_in_a_terminal_from_its_first_report_on()
    {
        using var written = new StringWriter();
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.Yes, Interactive = InteractionSupport.Yes, Out = new AnsiConsoleOutput(written),
        });
        var result = await new RichScreen(console).ProgressAsync(progress =>
        {
            progress.Report(new IndexingProgress("a [draft].md", 0, 0, null));
            progress.Report(new IndexingProgress("a [draft].md", 0, 5, null));
            progress.Report(new IndexingProgress("a [draft].md", 5, 5, TimeSpan.Zero));
            progress.Report(new IndexingProgress("b.md", 1, 5, null, IndexingFront.Vectors));
            return Task.FromResult(7);
        });
        Assert.Equal(7, result);
        Assert.Matches("(?s)Keywords 5 of 5.*Embedded 1 of 5", written.ToString());
        Assert.Contains("a [draft].md", written.ToString(), StringComparison.Ordinal);
    }
}
