namespace MiniMilvus.Maintenance.Commands;

/// <summary>The error of a command whose reader, such as <c>head</c>, has exited.</summary>
internal static class ClosedPipe
{
    private const int BrokenPipe = 32; // EPIPE

    public static bool IsCauseOf(Exception error) => error is IOException { HResult: BrokenPipe };
}
