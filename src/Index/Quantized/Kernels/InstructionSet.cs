namespace MiniMilvus.Index.Quantized.Kernels;

/// <summary>The SIMD instruction set used by quantized graphs.</summary>
public enum InstructionSet
{
    /// <summary>The widest instruction set that the processor supports.</summary>
    Auto,

    /// <summary>No SIMD.</summary>
    Scalar,

    /// <summary>128 bits: Arm's AdvSimd, x86's SSE.</summary>
    Vector128,

    /// <summary>256 bits.</summary>
    Avx2,

    /// <summary>512 bits.</summary>
    Avx512,
}
