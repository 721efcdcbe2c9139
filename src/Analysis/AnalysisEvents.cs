using System.Diagnostics.Tracing;

namespace MiniMilvus.Analysis;

/// <summary>Lets a trace or a test count how often texts are analyzed.</summary>
[EventSource(Name = "MiniMilvus-Analysis")]
internal sealed class AnalysisEvents : EventSource
{
    public static readonly AnalysisEvents Log = new();

    [Event(1, Level = EventLevel.Verbose)]
    public void TextAnalyzed(string analyzer, int length) => WriteEvent(1, analyzer, length);
}
