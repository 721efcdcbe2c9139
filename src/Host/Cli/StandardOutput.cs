namespace MiniMilvus.Host.Cli;

/// <summary>Standard output for commands that must notice when their reader has exited.</summary>
internal static class StandardOutput
{
    /// <summary>The console's stream ignores a closed pipe, whereas a file stream reports it.</summary>
    public static Stream Open()
    {
        if (!OperatingSystem.IsWindows() && Console.IsOutputRedirected)
        {
            var stream = new FileStream(new(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
            if (!stream.CanSeek) // In a file it would keep its own offset and overwrite what standard error writes there.
            {
                return stream;
            }

            stream.Dispose();
        }

        return Console.OpenStandardOutput();
    }
}
